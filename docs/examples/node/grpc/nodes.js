// The connection recipe for @grpc/grpc-js 1.14: one channel to all nodes, which avoids those that are down, hung or not ready.
// See docs/failover.md.

import { lookup } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { isIPv6 } from "node:net";
import grpc from "@grpc/grpc-js";

const { registerResolver, splitHostPort } = grpc.experimental;

const SERVICE_CONFIG = {
  loadBalancingConfig: [{ round_robin: {} }],
  methodConfig: [{
    name: [{}],
    retryPolicy: { maxAttempts: 5, initialBackoff: "0.1s", maxBackoff: "1s", backoffMultiplier: 2, retryableStatusCodes: ["UNAVAILABLE"] },
  }],
};
const OPTIONS = {
  // Every node's certificate has this name.
  "grpc.ssl_target_name_override": "nodes.dancu",
  // Ends the calls that are waiting for a hung node, so that they are retried.
  "grpc.keepalive_time_ms": 2000,
  "grpc.keepalive_timeout_ms": 2000,
  "grpc.keepalive_permit_without_calls": 1,
  // By default, a node that was down for long stays unused for up to two minutes.
  "grpc.max_reconnect_backoff_ms": 5000,
};

/** Connects a client of the class `Service` to the nodes at "HOST:PORT", with the certificates in `directory`.
 * For writes, pass "all-writes" as `health`. */
export function connect(Service, address, directory, health = "") {
  const files = ["authority.pem", "holder.key", "holder.pem"].map((name) => readFileSync(`${directory}/${name}`));
  const credentials = grpc.credentials.createSsl(...files);
  const options = { ...OPTIONS, "grpc.service_config": JSON.stringify(SERVICE_CONFIG), "dancu.credentials": () => credentials };
  options["dancu.health"] = health;
  return new Service(`dancu:///${address}`, credentials, options);
}

// The encoded HealthCheckResponse with the status SERVING.
const SERVING = Buffer.from([8, 1]);

function isServing(probe, health) {
  // An encoded HealthCheckRequest: field 1 is the name.
  const request = Buffer.concat([Buffer.from([10, health.length]), Buffer.from(health)]);
  const [unchanged, deadline] = [(bytes) => bytes, Date.now() + 2000];
  return new Promise((resolve) => {
    probe.makeUnaryRequest("/grpc.health.v1.Health/Check", unchanged, unchanged, request, { deadline }, (error, response) => {
      resolve(!error && response.equals(SERVING));
    });
  });
}

/** grpc-js has no health checks. This resolver looks up the name every second, and returns the nodes that are ready. */
class ReadyNodes {
  probes = new Map();

  constructor(target, listener, options) {
    Object.assign(this, splitHostPort(target.path), { listener, credentials: options["dancu.credentials"](), health: options["dancu.health"] });
  }

  static getDefaultAuthority() {
    return "nodes.dancu";
  }

  probe(host) {
    if (!this.probes.has(host)) {
      const target = isIPv6(host) ? `ipv6:[${host}]:${this.port}` : `ipv4:${host}:${this.port}`;
      this.probes.set(host, new grpc.Client(target, this.credentials, OPTIONS));
    }
    return this.probes.get(host);
  }

  async refresh(run) {
    // While DNS fails, the known addresses stay in use.
    const found = await lookup(this.host, { all: true }).catch(() => null);
    if (this.run !== run) return;
    const hosts = found?.map(({ address }) => address) ?? [...this.probes.keys()];
    this.closeProbes(hosts);
    const serving = await Promise.all(hosts.map((host) => isServing(this.probe(host), this.health)));
    if (this.run !== run) return;
    // If no node is ready, calls go to all of them, and fail with the nodes' own errors.
    const chosen = serving.includes(true) ? hosts.filter((_, index) => serving[index]) : hosts;
    const endpoints = chosen.sort().map((host) => ({ addresses: [{ host, port: this.port }] }));
    const error = { code: grpc.status.UNAVAILABLE, details: `cannot resolve ${this.host}`, metadata: new grpc.Metadata() };
    this.listener(hosts.length > 0 ? { ok: true, value: endpoints } : { ok: false, error }, {}, null, "");
    setTimeout(() => this.refresh(run), 1000).unref();
  }

  closeProbes(except) {
    for (const [host, probe] of this.probes) {
      if (except.includes(host)) continue;
      probe.close();
      this.probes.delete(host);
    }
  }

  updateResolution() {
    if (!this.run) this.refresh((this.run = Symbol()));
  }

  // An idle channel destroys its resolver, and later calls updateResolution again.
  destroy() {
    this.run = null;
    this.closeProbes([]);
  }
}
registerResolver("dancu", ReadyNodes);
