package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URL;
import java.net.URLClassLoader;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import okhttp3.Dns;
import okhttp3.HttpUrl;
import okhttp3.OkHttpClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What an application learns when it cannot connect. */
final class ConnectTest {
  private final FakeNode node = new FakeNode();

  ConnectTest() throws IOException {}

  @AfterEach
  void close() {
    node.close();
  }

  private static OkHttpClient resolving(Dns dns) {
    return new OkHttpClient.Builder().proxy(Proxy.NO_PROXY).dns(dns).build();
  }

  @Test
  void aCallNamesWhyThereIsNoConnection() throws Exception {
    OkHttpClient http =
        resolving(host -> {
          throw new UnknownHostException(host);
        });
    try (Imroute client =
        Imroute.builder()
            .url("ws://chat.test/ws?key=secret")
            .okHttp(http)
            .client("ann")
            .timeoutMillis(20)
            .start()) {
      Await.until("the cause", () -> String.valueOf(client.getLastError()).contains("no address"));
      ImrouteException error = Await.failure(client.send("bob", "hi"));
      assertEquals(Code.UNAVAILABLE, error.getCode());
      assertTrue(error.toString().contains("ws://chat.test:80: the host name has no address"));
      assertFalse(error.toString().contains("secret"));
    }
  }

  @Test
  void theTypeOfAnErrorGivesItsCause() {
    HttpUrl url = HttpUrl.get("https://chat.test");
    Map.of(
            new SSLException(new CertificateException()), "not trusted",
            new SSLPeerUnverifiedException(""), "another host name",
            new SSLException(""), "scheme ws://",
            new ConnectException(), "this address")
        .forEach((error, text) ->
            assertTrue(DialErrors.of(url, error, null).toString().contains(text), text));
  }

  @Test
  @DisabledOnOs(value = OS.MAC, disabledReason = "it has only one loopback address")
  void aSilentFirstAddressIsSkipped() throws Exception {
    String url = node.url().replace("127.0.0.1", "chat.test");
    int port = Objects.requireNonNull(Addresses.parse(url)).port();
    try (ServerSocket silent = new ServerSocket(port, 5, InetAddress.getByName("127.0.0.2"))) {
      OkHttpClient http =
          resolving(host -> List.of(silent.getInetAddress(), InetAddress.getByName("127.0.0.1")));
      try (Imroute client = Imroute.builder().url(url).okHttp(http).client("ann").start()) {
        Await.result(client.connected());
        assertEquals(Code.LOGIN_TIMEOUT, Objects.requireNonNull(client.getLastError()).getCode());
      }
    }
  }

  @Test
  @EnabledOnOs(value = OS.LINUX, disabledReason = "it needs a full backlog that drops connections")
  void theDeadRecordsOfANameCostNoTimeOut() throws Exception {
    String url = node.url().replace("127.0.0.1", "chat.test");
    int port = Objects.requireNonNull(Addresses.parse(url)).port();
    List<AutoCloseable> sockets = new ArrayList<>();
    List<InetAddress> records = new ArrayList<>();
    try {
      for (int i = 2; i <= 4; i++) {
        records.add(InetAddress.getByName("127.0.0." + i));
        makeDead(new InetSocketAddress("127.0.0." + i, port), sockets);
      }
      records.add(InetAddress.getByName("127.0.0.1"));
      OkHttpClient http = resolving(host -> records);
      try (Imroute client = Imroute.builder().url(url).okHttp(http).client("ann").start()) {
        Await.result(client.connected());
        assertNull(client.getLastError());
      }
    } finally {
      for (AutoCloseable socket : sockets) {
        socket.close();
      }
    }
  }

  /** Fills the backlog of a new listener, which then answers no further connection. */
  private static void makeDead(InetSocketAddress address, List<AutoCloseable> sockets)
      throws IOException {
    sockets.add(new ServerSocket(address.getPort(), 1, address.getAddress()));
    assertThrows(
        SocketTimeoutException.class,
        () -> {
          for (int i = 0; i < 10; i++) {
            Socket socket = new Socket(Proxy.NO_PROXY);
            sockets.add(socket);
            socket.connect(address, 100);
          }
        });
  }

  /** Names that begin with "gone" get no answer. The others are the loopback address. */
  private static OkHttpClient withGoneHosts(CountDownLatch testEnded) {
    return resolving(host -> {
      try {
        if (host.startsWith("gone")) {
          testEnded.await();
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      return List.of(InetAddress.getByName("127.0.0.1"));
    });
  }

  @Test
  void formerNodesDelayNoReturn() throws Exception {
    CountDownLatch testEnded = new CountDownLatch(1);
    OkHttpClient http = withGoneHosts(testEnded);
    try (Imroute client = Imroute.builder().url(node.url()).okHttp(http).client("ann").start()) {
      try {
        FakeNode.Peer first = node.accept();
        first.write("{'type':'goaway','code':105,'addrs':['gone1:1','gone2:1','gone3:1']}");
        first.cut();
        node.accept();
        Await.result(client.connected());
        assertFalse(String.valueOf(client.getLastError()).contains("no answer in time"));
      } finally {
        testEnded.countDown();
      }
    }
  }

  @Test
  void aSlowNodeGetsItsTurnAfterAQuickOneHasRefusedTheToken() throws Exception {
    OkHttpClient http =
        resolving(host -> {
          if (host.equals("far.test")) { // the latency of the line
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2 * Race.STAGGER_MILLIS));
          }
          return List.of(InetAddress.getByName("127.0.0.1"));
        });
    String far = node.url().replace("127.0.0.1", "far.test");
    try (FakeNode keyless = new FakeNode()) {
      keyless.lacksKey = true;
      try (Imroute client =
          Imroute.builder().url(far).url(keyless.url()).okHttp(http).client("ann").start()) {
        Await.result(client.connected());
      }
    }
  }

  @Test
  void aClientDialsInTurnWhileManyOthersDial() throws Exception {
    Loop loop = new Loop(error -> {});
    Race.Dialer unused =
        new Race.Dialer() {
          @Override
          public Link dial(HttpUrl url, List<InetAddress> ips) {
            throw new AssertionError("no address to dial");
          }

          @Override
          public void timeOut(Link link) {}
        };
    List<Race> others = new ArrayList<>();
    while (others.size() < Race.MAX_RACES) {
      others.add(new Race(loop, unused, List.of(), List.of(), 0, 0));
    }
    try {
      assertEquals(1, dialsOfALogin(2 * Race.STAGGER_MILLIS));
      others.remove(0).stop(null);
      assertEquals(2, dialsOfALogin(8 * Race.STAGGER_MILLIS));
    } finally {
      others.forEach(other -> other.stop(null));
    }
  }

  /** Logs in with two addresses, each of which answers after so many milliseconds. */
  private int dialsOfALogin(long latencyMillis) throws Exception {
    AtomicInteger dials = new AtomicInteger();
    OkHttpClient http =
        resolving(host -> {
          dials.incrementAndGet();
          LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(latencyMillis));
          return List.of(InetAddress.getByName("127.0.0.1"));
        });
    String a = node.url().replace("127.0.0.1", "a.test");
    String b = node.url().replace("127.0.0.1", "b.test");
    try (Imroute client = Imroute.builder().url(a).url(b).okHttp(http).client("ann").start()) {
      Await.result(client.connected());
    }
    return dials.get();
  }

  @Test
  void aNodeThatHasAcceptedGetsItsWholeTime() throws Exception {
    try (ServerSocket slow = new ServerSocket(0, 5, InetAddress.getByName("127.0.0.1"));
        Imroute client = Imroute.builder().url(node.url()).client("ann").start()) {
      String address = "127.0.0.1:" + slow.getLocalPort();
      node.accept().write("{'type':'goaway','code':105,'addrs':['" + address + "']}");
      node.accept();
      assertEquals(Code.LOGIN_TIMEOUT, Objects.requireNonNull(client.getLastError()).getCode());
    }
  }

  @Test
  void eachAddressGetsItsTurnAndTheVersionsAlternate() throws Exception {
    List<InetAddress> all = new ArrayList<>();
    for (String address : List.of("2001:db8::1", "2001:db8::2", "192.0.2.1", "192.0.2.2")) {
      all.add(InetAddress.getByName(address));
    }
    HostAddresses addresses = new HostAddresses(host -> all);
    for (int wanted : List.of(0, 2, 1, 3, 0)) {
      HostAddresses.Lookup lookup = addresses.newLookup(List.of());
      assertEquals(all.get(wanted), lookup.lookup("chat.test").get(0));
      lookup.ended(false);
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {Imroute.class, Holder.class})
  void aMissingOkHttpIsNamed(Class<?> type) throws Exception {
    URL[] onlySdk = {type.getProtectionDomain().getCodeSource().getLocation()};
    try (URLClassLoader loader =
        new URLClassLoader(onlySdk, ClassLoader.getPlatformClassLoader())) {
      Exception error =
          assertThrows(
              InvocationTargetException.class,
              () -> loader.loadClass(type.getName()).getMethod("builder").invoke(null));
      assertTrue(String.valueOf(error.getCause()).contains("needs OkHttp 4.12"));
    }
  }
}
