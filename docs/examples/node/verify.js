// Verifies a person with @connectrpc/connect. Instead of generated code it uses the descriptors that each node serves.
//
//     npm install && node verify.js 127.0.0.1:7001 dancu-dev/certs/clients/agency-dancu-dev 001190987654

import { readFileSync } from "node:fs";
import { get } from "node:https";
import { buffer } from "node:stream/consumers";
import { createFileRegistry, fromBinary, fromJson, toJson } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";

const [address, folder, personalId] = process.argv.slice(2);
const baseUrl = `https://${address}`;
const [ca, cert, key] = ["authority.pem", "holder.pem", "holder.key"].map((name) => readFileSync(`${folder}/${name}`));
const tls = { ca, cert, key };

const descriptors = await new Promise((resolve, reject) => {
  get(`${baseUrl}/descriptors.binpb`, tls, (response) => resolve(buffer(response))).on("error", reject);
});
const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, descriptors));
const service = registry.getService("dancu.registry.v1.Verification");
const transport = createConnectTransport({ baseUrl, httpVersion: "1.1", useBinaryFormat: true, nodeOptions: tls });

const { input, output } = service.method.verify;
const question = fromJson(input, {
  context: { purpose: "know-your-customer", legalBasis: "LEGAL_BASIS_LAW", procedureCode: "2.002341" },
  subject: {
    key: { personalId },
    claims: [
      { attribute: "ATTRIBUTE_FULL_NAME", text: "Nguyễn Thị Thúy" },
      { attribute: "ATTRIBUTE_BIRTH_DATE", date: { year: 1990, month: 5, day: 17 } },
    ],
  },
});
const answer = toJson(output, await createClient(service, transport).verify(question), { registry });
console.log("verdicts:", ...answer.verdicts.map(({ verdict }) => verdict.replace("VERDICT_", "").toLowerCase()));
console.log("outcome:", answer.outcome.replace("VERIFICATION_OUTCOME_", "").toLowerCase());
