"""nginx with the shipped file."""

import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness import DEPLOY, until
from testkit.processes import background
from testkit.web import http

NGINX = DEPLOY / "nginx/seatgrid.conf"
PROXY = "https://127.0.0.1"


@contextmanager
def nginx(directory: Path, edge: str, certs: Path) -> Iterator[ssl.SSLContext]:
    """Serves with node 1's certificate, and reports the cache's status in `X-Cache`."""
    site = NGINX.read_text().replace("127.0.0.1:8080", edge.removeprefix("http://"))
    site = site.replace("/etc/seatgrid/certs/shop", f"{certs}/node-1")
    site = site.replace("/var/cache/nginx-seatgrid", f"{directory}/cache")
    modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    options = "".join(f"{module}_temp_path {module};" for module in modules)
    options += "access_log off; add_header X-Cache $upstream_cache_status always;"
    main = "daemon off; user root; pid pid; error_log stderr; events {}"
    (directory / "nginx.conf").write_text(f"{main} http {{ {options}\n{site} }}")
    with background(directory / "nginx.log", "nginx", "-p", directory, "-c", "nginx.conf"):
        tls = ssl.create_default_context(cafile=certs / "ca.crt")
        until(lambda: http(f"{PROXY}/healthz", tls=tls))
        yield tls
