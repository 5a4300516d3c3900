// Uses the recipe in nodes.js. Starts a verification for each input line, and prints the line with the outcome.
//
//     npm install && node verify.js ../../../../proto registry.dancu.example:7001 DIRECTORY 001190987654

import { createInterface } from "node:readline";
import grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { connect } from "./nodes.js";

const [protos, address, directory, personalId] = process.argv.slice(2);
const api = grpc.loadPackageDefinition(loadSync("dancu/registry/v1/verification.proto", { includeDirs: [protos] }));
const client = connect(api.dancu.registry.v1.Verification, address, directory);
const request = {
  context: { purpose: "know-your-customer", legalBasis: "LEGAL_BASIS_LAW", procedureCode: "2.002341" },
  subject: { key: { personalId }, claims: [{ attribute: "ATTRIBUTE_BIRTH_DATE", date: { year: 1990 } }] },
};

for await (const line of createInterface({ input: process.stdin })) {
  client.verify(request, { deadline: Date.now() + 5000 }, (error, response) => {
    if (error) console.log(line, "error", grpc.status[error.code]);
    else console.log(line, response.meta.servedBy, response.allMatch ? "match" : "mismatch");
  });
}
