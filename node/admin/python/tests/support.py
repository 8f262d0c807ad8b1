"""A proxy that loses responses, the check against openapi.yaml, and waiting."""

import asyncio
import inspect
import json
import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import httpx
import jsonschema
import yaml

API = yaml.safe_load((Path(__file__).parents[2] / "openapi.yaml").read_text())


def check_body(body, described):
    schema = described["content"]["application/json"]["schema"]
    jsonschema.Draft202012Validator(schema | {"components": API["components"]}).validate(body)


def check_exchange(method, body, response):
    path = response.url.raw_path
    operation = next(
        operations[method]
        for template, operations in API["paths"].items()
        if method in operations and re.fullmatch(re.sub(r"{\w+}", "[^/]+", template), path)
    )
    assert set(response.url.query) <= {each["name"] for each in operation.get("parameters", [])}
    if body:
        check_body(json.loads(body), operation["requestBody"])
    check_body(json.loads(response.body), operation["responses"][str(response.status)])


async def until(condition):
    async with asyncio.timeout(120):
        while True:
            value = condition()
            if value := await value if inspect.isawaitable(value) else value:
                return value
            await asyncio.sleep(0.05)


class Proxy(ThreadingHTTPServer):
    """`handle` gets a function that forwards the request. It returns a response or None."""

    def __init__(self, node):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.node = httpx.Client(base_url=f"http://{node}", timeout=120)
        self.handle = lambda forward: forward()
        self.closing = threading.Event()
        threading.Thread(target=self.serve_forever, args=[0.02]).start()

    def lose_responses(self, then=lambda: None):
        def handle(forward):
            forward()
            then()

        self.handle = handle

    def freeze(self):
        def handle(forward):
            self.closing.wait()

        self.handle = handle

    def server_close(self):
        self.closing.set()
        self.shutdown()
        super().server_close()
        self.node.close()


class _Handler(BaseHTTPRequestHandler):
    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers = {name: value for name, value in self.headers.items() if name != "Host"}
        node = self.server.node
        request = node.build_request(self.command, self.path, content=body, headers=headers)
        if response := self.server.handle(lambda: node.send(request)):
            self.send_response_only(response.status_code)
            self.end_headers()
            self.wfile.write(response.content)

    do_GET = do_PUT = do_POST = do_DELETE = relay  # noqa: N815
