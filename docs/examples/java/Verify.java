// Verifies a person with the HTTP client of Java 11 or later. The manual's page about the API shows how to create client.p12 and
// trust.p12. A real program would use a JSON library, or a client generated from /openapi.json.
//
//     KEYSTORE_PASSWORD=... java -Dfile.encoding=UTF-8 Verify.java 127.0.0.1:7001 DIRECTORY 001190987654

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

public class Verify {
    /** Loads the client's certificate and key, and the CA that it trusts. */
    static SSLContext tls(Path directory) throws Exception {
        char[] password = System.getenv("KEYSTORE_PASSWORD").toCharArray();
        KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
        keys.init(KeyStore.getInstance(directory.resolve("client.p12").toFile(), password), password);
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(KeyStore.getInstance(directory.resolve("trust.p12").toFile(), password));
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return tls;
    }

    /** The values of all string fields with this name. */
    static String values(String json, String name) {
        return Pattern.compile("\"" + name + "\":\"([a-z_]+)\"").matcher(json).results()
                .map(found -> found.group(1)).collect(Collectors.joining(" "));
    }

    public static void main(String[] arguments) throws Exception {
        String address = arguments[0], personalId = arguments[2];
        if (!personalId.matches("[0-9]{12}")) {
            throw new IllegalArgumentException("a personal ID has 12 digits");
        }
        String question = ("{'context': {'purpose': 'know-your-customer', 'legal_basis': 'law', 'procedure_code': '2.002341'},"
                + " 'subject': {'key': {'personal_id': '" + personalId + "'}, 'claims': ["
                + " {'attribute': 'full_name', 'text': 'Nguyễn Thị Thúy'}, {'attribute': 'birth_date', 'date': '1990-05-17'}]}}")
                .replace('\'', '"');
        HttpRequest request = HttpRequest.newBuilder(URI.create("https://" + address + "/dancu.registry.v1.Verification/Verify"))
                .header("Content-Type", "application/json").timeout(Duration.ofSeconds(10))
                .POST(HttpRequest.BodyPublishers.ofString(question)).build();
        HttpClient client = HttpClient.newBuilder().sslContext(tls(Path.of(arguments[1]))).build();
        HttpResponse<String> response = client.send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) {
            throw new IllegalStateException(response.body());
        }
        System.out.println("verdicts: " + values(response.body(), "verdict"));
        System.out.println("outcome: " + values(response.body(), "outcome"));
    }
}
