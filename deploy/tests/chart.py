"""Renders the Helm chart, and runs its pods without Kubernetes."""

import ssl
from pathlib import Path
from typing import Any

import yaml

from harness import DEPLOY, Json, run
from hosts import Hosts
from testkit.processes import EDGE_KEY

CHART = DEPLOY / "helm/seatgrid"


def render(settings: str) -> dict[tuple[str, str], Any]:
    run("helm", "lint", "--strict", CHART, "--set", settings)
    text = run("helm", "template", "sg", CHART, "--namespace=shop", "--set", settings)
    return {(it["kind"], it["metadata"]["name"]): it for it in yaml.safe_load_all(text) if it}


class Release:
    """Does for rendered objects what the kubelet and cert-manager would."""

    def __init__(self, hosts: Hosts, certs: Path, settings: str) -> None:
        self.hosts, self.certs, self.objects = hosts, certs, render(settings)
        self.tls = ssl.create_default_context(cafile=certs / "ca.crt")
        self.secrets = {
            "sg-edge": {
                "database-url": "postgres://sg:a@postgres/sg",
                "encryption-keys": EDGE_KEY,
                "metrics-token": "token",
            },
        }

    def issue_certificates(self) -> None:
        for (kind, _), certificate in self.objects.items():
            if kind == "Certificate":
                self.secrets[certificate["spec"]["secretName"]] = self._issue(certificate["spec"])

    def _issue(self, spec: Json) -> dict[str, str]:
        names = [f"URI:{uri}" for uri in spec["uris"]]
        names += [f"DNS:{host}" for host in spec.get("dnsNames", [])]
        usages = [usage.replace(" auth", "Auth") for usage in spec["usages"] if "auth" in usage]
        run(
            *("openssl", "req", "-CA", "ca.crt", "-CAkey", "ca.key", "-config", "/dev/null"),
            *("-newkey", "ec", "-pkeyopt", f"ec_paramgen_curve:P-{spec['privateKey']['size']}"),
            *("-noenc", "-keyout", "tls.key", "-out", "tls.crt"),
            *("-subj", f"/CN={spec['commonName']}"),
            *("-addext", f"subjectAltName={','.join(names)}"),
            *("-addext", f"extendedKeyUsage={','.join(usages)}"),
            cwd=self.certs,
        )
        return {name: (self.certs / name).read_text() for name in ["ca.crt", "tls.crt", "tls.key"]}

    def start(self, host: str, kind: str, name: str, ordinal: int = 0) -> list[str]:
        return self.hosts.start(host, *self._container(self.objects[kind, name], ordinal))

    def run_job(self, host: str, name: str) -> None:
        job = self.objects["CronJob", name]["spec"]["jobTemplate"]
        run(*self.hosts.command(host, *self._container(job)))

    def _container(
        self, workload: Json, ordinal: int = 0
    ) -> tuple[list[str], dict[str, str], dict[str, str]]:
        """Returns the arguments, variables and files."""
        pod = workload["spec"]["template"]["spec"]
        [container] = pod["containers"]
        env = {}
        for variable in container["env"]:
            source = variable.get("valueFrom", {}).get("secretKeyRef")
            value = self.secrets[source["name"]][source["key"]] if source else variable.get("value")
            env[variable["name"]] = value or str(ordinal)
        mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
        files: dict[str, str] = {}
        for volume in pod["volumes"]:
            data = self._files(volume)
            files |= {f"{mounts[volume['name']]}/{key}": text for key, text in data.items()}
        args = [word.replace("$(NODE_ID)", env.get("NODE_ID", "")) for word in container["args"]]
        return args, env, files

    def _files(self, volume: Json) -> dict[str, str]:
        if "secret" in volume:
            return self.secrets[volume["secret"]["secretName"]]
        if "configMap" in volume:
            return dict(self.objects["ConfigMap", volume["configMap"]["name"]]["data"])
        return {
            item["path"]: self.secrets[source["secret"]["name"]][item["key"]]
            for source in volume.get("projected", {}).get("sources", [])
            for item in source["secret"]["items"]
        }

    def probe(self, host: str, kind: str, name: str) -> None:
        [container] = self.objects[kind, name]["spec"]["template"]["spec"]["containers"]
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        for probe in ["startupProbe", "livenessProbe", "readinessProbe"]:
            get = container[probe]["httpGet"]
            url = f"{get.get('scheme', 'http').lower()}://{host}:{ports[get['port']]}{get['path']}"
            self.hosts.await_ready(host, url, self.tls)
