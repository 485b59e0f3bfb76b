"""broker.sh says why a node did not boot, and keeps a cluster's port mapper while it is needed."""
import pathlib
import unittest

from harness.broker import own_broker, own_cluster
from harness.process import is_running


class Boot(unittest.TestCase):
    def test_a_node_that_exits_is_reported_with_its_log(self):
        with self.assertRaisesRegex(AssertionError, "(?s)no_such_setting.*RabbitMQ did not start"):
            self.enterContext(own_broker(conf="no_such_setting = 1"))

    def test_the_port_mapper_stops_with_the_last_node(self):
        with own_cluster(2) as (first, _):
            port_mapper = int(pathlib.Path(first.folder, "epmd.pid").read_text())
            first.do("stop")
            self.assertTrue(is_running(port_mapper))
        self.assertFalse(is_running(port_mapper))


if __name__ == "__main__":
    unittest.main()
