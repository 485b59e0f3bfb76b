"""taskwire topology with more than one QUEUE."""
import json

import worker_support
from admin_support import AdminCase


class SeveralQueues(AdminCase):
    def test_topology_takes_several_queues(self):
        definitions = json.loads(self.taskwire("topology", "a", "b", "--print", "json")[0])
        self.assertLessEqual({"a", "a.failed", "b", "b.failed"}, {each["name"] for each in definitions["queues"]})


if __name__ == "__main__":
    worker_support.main()
