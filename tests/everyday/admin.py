"""The administrator of one site, which is a virtual host. A call takes milliseconds, unlike rabbitmqctl."""
import base64
import json
import re

ALL_PERMISSIONS = (".*", ".*", ".*")


def binary(text):
    return f'base64:decode("{base64.b64encode(text.encode()).decode()}")'


class Admin:
    def __init__(self, broker, site):
        self.broker, self.vhost = broker, site.name
        self.version = broker.version()[:2]
        policy = {"vhost": self.vhost, "name": "all", "pattern": ".*", "apply-to": "queues", "priority": 0,
                  "definition": site.policy}
        guest = {"vhost": self.vhost, "user": "guest", "configure": ".*", "write": ".*", "read": ".*"}
        self.define(vhosts=[{"name": self.vhost}], policies=[policy] if site.policy else [], permissions=[guest])

    def url(self, user, port=None):
        return f"amqp://{user}:guest@127.0.0.1:{port or self.broker.port}/{self.vhost}"

    def define(self, **definitions):
        self.broker.call(f"ok = rabbit_definitions:import_raw({binary(json.dumps(definitions))}).")

    def add_user(self, name, permissions, limits):
        self.broker.call(f"""User = {binary(name)}, Users = rabbit_auth_backend_internal,
            ok = Users:add_user(User, <<"guest">>, User),
            ok = Users:set_permissions(User, {binary(self.vhost)}, {", ".join(map(binary, permissions))}, User),
            ok = Users:set_user_limits(User, rabbit_json:decode({binary(json.dumps(limits or {}))}), User).""")

    def counts(self, work_queues):
        """Returns the ready tasks and the consumers of these queues and of those that hold their tasks."""
        pattern = rf"^({'|'.join(work_queues)})($|\.(failed|retry|lease|reply))"
        found = self.broker.call(f"""[{{binary_to_list(Name), Ready, Consumers}} ||
            Queue <- rabbit_amqqueue:list({binary(self.vhost)}), {{_, _, _, Name}} <- [amqqueue:get_name(Queue)],
            re:run(Name, {binary(pattern)}) /= nomatch, {{ok, Ready, Consumers}} <- [rabbit_amqqueue:stat(Queue)]].""")
        return {name: (int(ready), int(consumers))
                for name, ready, consumers in re.findall(r'\{"([^"]+)", (\d+), (\d+)\}', found)}
