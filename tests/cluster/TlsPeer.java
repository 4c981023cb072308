// Kafka's SslFactory as a TLS server and client on loopback, and keytool, in one JVM. Each line of
// the input is a command whose fields are separated by tabs, and gets one line of output.
//
//   keytool WORD..           runs keytool
//   suites                   the cipher suites that the security policy of this JVM allows
//   listen FILE              starts a server with these properties: its port, or "rejected"
//   result                   the outcome of that server's one connection
//   connect FILE HOST PORT   connects to the port as if it were HOST's: the outcome
//   renew FILE FILE          whether an inter-broker listener may change from one to the other
//
// An outcome is "rejected", or the subjects of the client and the server.

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.Principal;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.network.ConnectionMode;
import org.apache.kafka.common.security.ssl.SslFactory;

public class TlsPeer {
    static final String REJECTED = "rejected";
    static final int TIMEOUT_MS = 60000;
    static final byte[] API_VERSIONS = {0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, -1, -1};
    static FutureTask<String> server;

    static Map<String, Object> configs(String path) throws Exception {
        Properties properties = new Properties();
        try (FileReader reader = new FileReader(path, StandardCharsets.UTF_8)) {
            properties.load(reader);
        }
        Map<String, Object> configs = new HashMap<>();
        properties.forEach((key, value) -> configs.put((String) key, value));
        configs.putAll(new ConfigDef().withClientSslSupport().parse(properties));
        return configs;
    }

    static SslFactory factory(ConnectionMode mode, String path, boolean isInterBroker)
            throws Exception {
        SslFactory factory = new SslFactory(mode, null, isInterBroker);
        factory.configure(configs(path));
        return factory;
    }

    // Shakes hands, sends a request and waits for any bytes of the other side.
    static void exchange(SSLEngine engine, Socket socket) throws Exception {
        ByteBuffer request = ByteBuffer.wrap(API_VERSIONS);
        ByteBuffer input = ByteBuffer.allocate(1 << 17);
        ByteBuffer received = ByteBuffer.allocate(1 << 17);
        socket.setSoTimeout(TIMEOUT_MS);
        socket.setTcpNoDelay(true);
        engine.beginHandshake();
        while (received.position() == 0 || request.hasRemaining()) {
            var status = engine.getHandshakeStatus();
            if (status == SSLEngineResult.HandshakeStatus.NEED_TASK) {
                engine.getDelegatedTask().run();
            } else if (status == SSLEngineResult.HandshakeStatus.NEED_WRAP
                    || (status == SSLEngineResult.HandshakeStatus.NOT_HANDSHAKING
                            && request.hasRemaining()
                            && (engine.getUseClientMode() || received.position() > 0))) {
                ByteBuffer output = ByteBuffer.allocate(1 << 15);
                if (engine.wrap(request, output).getStatus() == SSLEngineResult.Status.CLOSED) {
                    throw new EOFException();
                }
                socket.getOutputStream().write(output.array(), 0, output.position());
            } else {
                var result = engine.unwrap(input.flip(), received).getStatus();
                input.compact();
                int count = result == SSLEngineResult.Status.BUFFER_UNDERFLOW
                        ? socket.getInputStream().read(
                                input.array(), input.position(), input.remaining())
                        : 0;
                if (count < 0 || result == SSLEngineResult.Status.CLOSED) {
                    throw new EOFException();
                }
                input.position(input.position() + count);
            }
        }
    }

    static String outcome(SSLEngine engine, Socket socket) throws Exception {
        exchange(engine, socket);
        Principal local = engine.getSession().getLocalPrincipal();
        String own = local != null ? local.getName() : "ANONYMOUS";
        String peer;
        try {
            peer = engine.getSession().getPeerPrincipal().getName();
        } catch (SSLPeerUnverifiedException error) {
            peer = "ANONYMOUS";
        }
        return engine.getUseClientMode() ? own + " to " + peer : peer + " to " + own;
    }

    static String orRejected(Callable<String> work) {
        try {
            return work.call();
        } catch (java.net.SocketTimeoutException error) {
            return "timed out";
        } catch (Exception error) {
            System.err.println(error + "; cause: " + error.getCause());
            return REJECTED;
        }
    }

    static String listen(String path) throws Exception {
        SSLEngine engine = factory(ConnectionMode.SERVER, path, false).createSslEngine("client", 0);
        ServerSocket listener = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
        String port = Integer.toString(listener.getLocalPort());
        server = new FutureTask<>(() -> orRejected(() -> {
            try (listener; Socket socket = listener.accept()) {
                return outcome(engine, socket);
            }
        }));
        Thread thread = new Thread(server);
        thread.setDaemon(true);
        thread.start();
        return port;
    }

    static String connect(String path, String host, int port) throws Exception {
        try (Socket socket = new Socket(InetAddress.getByName("127.0.0.1"), port)) {
            return outcome(
                    factory(ConnectionMode.CLIENT, path, false).createSslEngine(host, port), socket);
        }
    }

    static String run(String[] fields) throws Exception {
        switch (fields[0]) {
            case "keytool":
                Class.forName("sun.security.tools.keytool.Main")
                        .getMethod("main", String[].class)
                        .invoke(null, (Object) Arrays.copyOfRange(fields, 1, fields.length));
                return "done";
            case "suites":
                return String.join(
                        ",", SSLContext.getDefault().getDefaultSSLParameters().getCipherSuites());
            case "listen":
                return orRejected(() -> listen(fields[1]));
            case "result":
                return server.get();
            case "connect":
                return orRejected(() -> connect(fields[1], fields[2], Integer.parseInt(fields[3])));
            default:
                SslFactory factory = factory(ConnectionMode.SERVER, fields[1], true);
                return orRejected(() -> {
                    factory.validateReconfiguration(configs(fields[2]));
                    return "accepted";
                });
        }
    }

    public static void main(String[] words) throws Exception {
        PrintStream output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            output.println(run(line.split("\t", -1)));
        }
    }
}
