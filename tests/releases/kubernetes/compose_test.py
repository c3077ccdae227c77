"""The Compose file, as `docker compose config` reads it, run from the image without a container engine.

compose_test.py packaging/image PROGRAM...
"""
import json
import os
import pathlib
import shutil
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE)]

import conda
import containers

TOOL, *PROGRAMS = (pathlib.Path(name).absolute() for name in sys.argv[1:])
FILE = HERE.parents[2] / "packaging/compose/compose.yaml"


class Service:

    def __init__(self, wanted: dict, image: containers.Image, host: containers.Host) -> None:
        self.wanted = wanted
        volume, = wanted["volumes"]
        self.volume = SCRATCH / volume["source"]
        self.container = containers.Container(image, host, int(wanted["user"].split(":")[0]), wanted["environment"],
                                              {volume["target"]: (self.volume, False)})

    def start(self) -> None:
        self.volume.mkdir(exist_ok=True)
        self.process = self.container.start(self.wanted["command"], sys.stdout)

    def is_healthy(self) -> bool:
        assert self.process.poll() is None, f"{self.wanted['command']} exited"
        kind, *command = self.wanted["healthcheck"]["test"]
        assert kind == "CMD", "the image has no shell"
        return self.container.execute(*command)[0] == 0


@conda.needed
class ComposeTest(unittest.TestCase):

    def test_three_members_keep_their_data_and_replace_a_volume(self) -> None:
        config = json.loads(containers.run(conda.BIN / "docker-compose", "--file", FILE, "config", "--format=json",
                                           env={"HOME": str(SCRATCH)}))
        image, network = containers.Image(SCRATCH / "image", TOOL, PROGRAMS), containers.Network()
        services = {name: Service(wanted, image, network.add_host()) for name, wanted in config["services"].items()}
        image.publish([(service.container.host.address, name) for name, service in services.items()])
        first, second, third = services.values()
        for service in services.values():
            service.start()
        for name, service in services.items():
            containers.wait_until(f"{name} is healthy", service.is_healthy)
            self.assertEqual(image.name, service.wanted["image"])
            port, = service.wanted["ports"]
            self.assertEqual("127.0.0.1", port["host_ip"])
            self.assertTrue(service.container.host.answers(port["target"], "/console", 30))
        self.assertEqual((0, "OK\n"), first.container.execute("stratactl", "put", "greeting", "hello"))

        for service in services.values():
            self.assertTrue(containers.stop(service.process, 60))
        shutil.rmtree(third.volume)
        for service in services.values():
            service.start()
        for name, service in services.items():
            containers.wait_until(f"{name} is healthy again", service.is_healthy)
            self.assertEqual((0, "greeting\nhello\n"), service.container.execute("stratactl", "get", "greeting"))


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
