"""A cluster with controller-only nodes, optionally with TLS, SASL and ACLs between the nodes."""

import acls
import metrics
from cluster import Cluster
from ottla import free_port
from secured import jaas


class SeparateRoles(Cluster):
    """The first `controllers` nodes are no brokers. With 0, all nodes have both roles."""

    def __init__(self, controllers, brokers, overrides=None, **more):
        super().__init__(controllers + brokers, overrides, voters=controllers or None, **more)
        self.controllers = range(1, controllers + 1)
        self.broker_ids = [node for node in self if node > controllers]
        for node in self:
            settings = self[node].overrides
            settings[metrics.KEY] = f"{self[node].host}:{free_port()}"
            if node in self.controllers:
                listener = settings["listeners"].split(",")[1]
                settings |= {"process.roles": "controller", "listeners": listener}
                self[node].port = int(listener.rpartition(":")[2])

    @property
    def bootstrap(self):
        return ",".join(self[node].bootstrap for node in self.broker_ids)

    def running(self):
        return [node for node in super().running() if node in self.broker_ids]

    def start_all(self, wait=True):
        super().start_all(wait=False)
        if wait:
            self.wait_brokers(len(self.broker_ids))
        return self

    def secure(self, authority):
        """Gives the brokers a SASL_SSL inter-broker listener, of which controllers know nothing.
        Each broker has its own user and certificate."""
        users = {f"user_node{node}": f"secret{node}" for node in self.broker_ids}
        for node in self.broker_ids:
            host, settings = self[node].host, self[node].overrides
            self[node].internal_port = free_port()
            settings["listeners"] += f",INTERNAL://{host}:{self[node].internal_port}"
            settings["listener.security.protocol.map"] += ",INTERNAL:SASL_SSL"
            settings |= {
                "inter.broker.listener.name": "INTERNAL",
                "sasl.mechanism.inter.broker.protocol": "PLAIN",
                "listener.name.internal.sasl.enabled.mechanisms": "PLAIN",
                "listener.name.internal.plain.sasl.jaas.config": jaas(
                    "PLAIN", username=f"node{node}", password=f"secret{node}", **users
                ),
                "ssl.truststore.location": authority.certificate,
                "ssl.keystore.location": authority.issue(f"node{node}", hosts=f"IP:{host}").pem,
            }
        return self

    def authorize(self):
        """On the brokers, only their own users have any rights."""
        names = ";".join(f"User:node{node}" for node in self.broker_ids)
        for node in self.broker_ids:
            self[node].overrides |= acls.AUTHORIZER | {"super.users": names}
        return self
