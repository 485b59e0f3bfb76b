"""What the tests with RabbitMQ's management plugin share."""
import base64
import http.client
import json
import os
import unittest.mock

from admin_support import AdminCase
from worker_support import PATIENCE_S, OwnBrokerCase


class ApiCase(AdminCase, OwnBrokerCase):
    """Each class has a broker of its own, with the plugin at `api_url`."""

    @classmethod
    def setUpClass(cls):
        with unittest.mock.patch.dict(os.environ, TASKWIRE_BROKER_API="1"):
            super().setUpClass()
        cls.api_url = cls.node.do("api-url").strip()

    @classmethod
    def http(cls, method, path, body=None, login=b"guest:guest"):
        """`path` follows /api/. Returns the JSON of the response, if any."""
        connection = http.client.HTTPConnection(cls.api_url.removeprefix("http://"), timeout=PATIENCE_S)
        try:
            connection.request(method, "/api/" + path, None if body is None else json.dumps(body), {
                "Authorization": b"Basic " + base64.b64encode(login), "Content-Type": "application/json"})
            response = connection.getresponse()
            text = response.read()
        finally:
            connection.close()
        assert response.status < 300, f"{method} {path}: {response.status} {text}"
        return json.loads(text) if text else None

    def rabbitmqctl(self, *arguments):
        return self.node.do("ctl", "-q", *arguments)
