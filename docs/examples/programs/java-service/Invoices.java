import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/** Issues invoice numbers, which must increase. The argument is the data directory. */
public class Invoices {
    /** With -Dbug=true, a number is issued before it is durable. */
    private static final boolean BUG = Boolean.getBoolean("bug");

    private final FileChannel file;
    private long last;

    Invoices(Path directory) throws IOException {
        file = FileChannel.open(directory.resolve("last"), CREATE, READ, WRITE);
        ByteBuffer stored = ByteBuffer.allocate(Long.BYTES);
        file.read(stored, 0);
        last = stored.getLong(0);
    }

    synchronized long next() throws IOException {
        last++;
        file.write(ByteBuffer.allocate(Long.BYTES).putLong(0, last), 0);
        if (!BUG) {
            file.force(true);
        }
        return last;
    }

    public static void main(String[] args) throws IOException {
        Invoices invoices = new Invoices(Path.of(args[0]));
        HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
        server.createContext("/next", exchange -> {
            byte[] number = Long.toString(invoices.next()).getBytes();
            exchange.sendResponseHeaders(200, number.length);
            exchange.getResponseBody().write(number);
            exchange.close();
        });
        server.start();
        System.out.println("listening");
    }
}
