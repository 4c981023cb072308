package ottla;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.requests.*;

/** A blocking connection to one node. */
final class Connection implements Closeable {
    static final String PASSWORD = "test";

    private final Socket socket;

    /** Logs in with PLAIN, unless the user is null. */
    Connection(int port, String user) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setTcpNoDelay(true);
        socket.setSoTimeout(60_000);
        if (user == null) return;
        byte[] login = ("\0" + user + "\0" + PASSWORD).getBytes(StandardCharsets.UTF_8);
        call(new SaslHandshakeRequest.Builder(
            new SaslHandshakeRequestData().setMechanism("PLAIN")));
        call(new SaslAuthenticateRequest.Builder(
            new SaslAuthenticateRequestData().setAuthBytes(login)));
    }

    @SuppressWarnings("unchecked")
    <T extends AbstractResponse> T call(AbstractRequest.Builder<?> builder) throws IOException {
        AbstractRequest request = builder.build();
        RequestHeader header = new RequestHeader(request.apiKey(), request.version(), "harness", 1);
        ByteBuffer body = request.serializeWithHeader(header);
        socket.getOutputStream().write(
            ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
        DataInputStream input = new DataInputStream(socket.getInputStream());
        byte[] response = new byte[input.readInt()];
        input.readFully(response);
        return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(response), header);
    }

    /** Accepts plaintext clients on one port, and logs them in as the user on another. */
    static Closeable relay(int from, int to, String user) throws IOException {
        ServerSocket listener = new ServerSocket(from, 50, InetAddress.getLoopbackAddress());
        Program.inBackground(() -> {
            while (true) {
                Socket client = listener.accept();
                Program.inBackground(() -> forward(client, to, user));
            }
        });
        return listener;
    }

    private static long forward(Socket client, int port, String user) throws IOException {
        try (client) {
            Socket server = new Connection(port, user).socket;
            server.setSoTimeout(0);
            client.setTcpNoDelay(true);
            Program.inBackground(() -> copy(client, server));
            return copy(server, client);
        }
    }

    private static long copy(Socket from, Socket to) throws IOException {
        try (from; to) {
            return from.getInputStream().transferTo(to.getOutputStream());
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
