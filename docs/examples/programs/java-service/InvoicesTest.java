import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;

/** Takes numbers from the service at the URL in the argument, and exits with 1 unless they increase. */
public class InvoicesTest {
    public static void main(String[] args) throws InterruptedException {
        URI uri = URI.create(args[0] + "/next");
        long last = 0;
        for (int taken = 0; taken < 30; Thread.sleep(200)) {
            try {
                long number = next(uri);
                if (number <= last) {
                    throw new AssertionError("invoice " + number + " was issued after " + last);
                }
                last = number;
                taken++;
            } catch (IOException | NumberFormatException error) {
                // Faults cause errors and truncated responses. The scenario limits the time for retries.
                System.out.println("retrying: " + error);
            }
        }
    }

    private static long next(URI uri) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection();
        connection.setRequestMethod("POST");
        connection.setConnectTimeout(1000);
        connection.setReadTimeout(1000);
        try (InputStream body = connection.getInputStream()) {
            return Long.parseLong(new String(body.readAllBytes()));
        }
    }
}
