// The store of orders in Java.
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.Executors;

public class Store {
    public static void main(String[] arguments) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
        server.createContext("/", Store::serve);
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }

    static void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            Path path = Path.of(exchange.getRequestURI().getPath().substring(1));
            if (exchange.getRequestMethod().equals("PUT")) {
                Path temporary = Files.createTempFile(Path.of("."), "new-", "");
                Files.write(temporary, exchange.getRequestBody().readAllBytes());
                sync(temporary);
                Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
                sync(Path.of("."));
                exchange.sendResponseHeaders(200, -1);
            } else if (Files.exists(path)) {
                exchange.sendResponseHeaders(200, Files.size(path));
                Files.copy(path, exchange.getResponseBody());
            } else {
                exchange.sendResponseHeaders(404, -1);
            }
        }
    }

    static void sync(Path path) throws IOException {
        try (FileChannel channel = FileChannel.open(path)) {
            channel.force(true);
        }
    }
}
