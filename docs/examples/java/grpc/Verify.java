// Uses the recipe in Nodes.java, with the code that protoc generates from verification.proto. Starts a verification for each input
// line, and prints the line with the outcome. scripts/trials/try-failover shows how to compile it.
//
//     java Verify registry.dancu.example:7001 DIRECTORY 001190987654

import com.google.protobuf.TextFormat;
import dancu.registry.v1.VerificationGrpc;
import dancu.registry.v1.VerificationOuterClass.VerifyRequest;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.util.Scanner;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

public class Verify {
    public static void main(String[] arguments) throws Exception {
        var stub = VerificationGrpc.newBlockingStub(Nodes.connect(arguments[0], Path.of(arguments[1])));
        var request = TextFormat.parse("""
                context { purpose: "know-your-customer" legal_basis: LEGAL_BASIS_LAW procedure_code: "2.002341" }
                subject { claims { attribute: ATTRIBUTE_BIRTH_DATE date { year: 1990 } } }
                """, VerifyRequest.class).toBuilder();
        request.getSubjectBuilder().getKeyBuilder().setPersonalId(arguments[2]);
        VerifyRequest verification = request.build();

        var threads = Executors.newCachedThreadPool();
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            String line = input.nextLine();
            threads.execute(() -> {
                try {
                    var response = stub.withDeadlineAfter(5, TimeUnit.SECONDS).verify(verification);
                    System.out.println(line + " " + response.getMeta().getServedBy() + (response.getAllMatch() ? " match" : " mismatch"));
                } catch (StatusRuntimeException error) {
                    System.out.println(line + " error " + error.getStatus().getCode());
                }
            });
        }
        threads.shutdown();
    }
}
