package imroute.spring;

import static java.util.stream.Collectors.toSet;

import java.security.Principal;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ApplicationEvent;
import org.springframework.messaging.simp.user.DefaultUserDestinationResolver;
import org.springframework.messaging.simp.user.SimpSession;
import org.springframework.messaging.simp.user.SimpSubscription;
import org.springframework.messaging.simp.user.SimpSubscriptionMatcher;
import org.springframework.messaging.simp.user.SimpUser;
import org.springframework.web.socket.messaging.DefaultSimpUserRegistry;

/**
 * The app's SimpUserRegistry: Spring's own, with the users of the other instances.
 *
 * <p>Spring's MultiServerUserRegistry does not fit, because it only takes whole snapshots, every 10
 * s. This class extends the default registry only for apps that inject that type.
 */
final class StompUserRegistry extends DefaultSimpUserRegistry {
  /** Wraps Spring's registry, and keeps the resolver of user destinations on the local one. */
  static final class Installer implements BeanPostProcessor {
    /** A test's spy replaces such a bean, has the same class, and must stay as it is. */
    private final Map<String, Object> originals = new ConcurrentHashMap<>();

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
      if (bean.getClass() == DefaultSimpUserRegistry.class
          || bean.getClass() == DefaultUserDestinationResolver.class) {
        originals.put(name, bean);
      }
      return bean;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      if (originals.remove(name) != bean) {
        return bean;
      }
      return bean instanceof DefaultSimpUserRegistry registry
          ? new StompUserRegistry(registry)
          : withLocalRegistry((DefaultUserDestinationResolver) bean);
    }

    /** Otherwise a local session with the id of a remote one would get that user's messages. */
    private static Object withLocalRegistry(DefaultUserDestinationResolver resolver) {
      if (!(resolver.getSimpUserRegistry() instanceof StompUserRegistry registry)) {
        return resolver;
      }
      DefaultUserDestinationResolver copy = new DefaultUserDestinationResolver(registry.local);
      copy.setUserDestinationPrefix(resolver.getDestinationPrefix());
      copy.setRemoveLeadingSlash(resolver.isRemoveLeadingSlash());
      return copy;
    }
  }

  private final DefaultSimpUserRegistry local;
  private volatile StompDirectory remote = new StompDirectory();

  private StompUserRegistry(DefaultSimpUserRegistry local) {
    this.local = local;
  }

  void attach(StompDirectory remote) {
    this.remote = remote;
  }

  @Override
  public void setOrder(int order) {
    local.setOrder(order);
  }

  @Override
  public int getOrder() {
    return local.getOrder();
  }

  @Override
  public void onApplicationEvent(ApplicationEvent event) {
    local.onApplicationEvent(event);
  }

  @Override
  public @Nullable SimpUser getUser(String name) {
    return local.getUser(name) != null || remote.has(name) ? new User(name) : null;
  }

  @Override
  public Set<SimpUser> getUsers() {
    Set<SimpUser> users = new HashSet<>();
    local.getUsers().forEach(user -> users.add(new User(user.getName())));
    remote.users().forEach(name -> users.add(new User(name)));
    return users;
  }

  @Override
  public int getUserCount() {
    long onlyHere = local.getUsers().stream().filter(user -> !remote.has(user.getName())).count();
    return remote.userCount() + (int) onlyHere;
  }

  @Override
  public Set<SimpSubscription> findSubscriptions(SimpSubscriptionMatcher matcher) {
    Set<SimpSubscription> found = local.findSubscriptions(matcher);
    for (String name : remote.users()) {
      for (SimpSession session : new User(name).remoteSessions()) {
        session.getSubscriptions().stream().filter(matcher::match).forEach(found::add);
      }
    }
    return found;
  }

  @Override
  public String toString() {
    return local.toString();
  }

  /** A view of a user's present sessions. Like Spring's, it equals any user of the same name. */
  private final class User implements SimpUser {
    private final String name;

    User(String name) {
      this.name = name;
    }

    @Override
    public String getName() {
      return name;
    }

    @Override
    public @Nullable Principal getPrincipal() {
      SimpUser own = local.getUser(name);
      return own == null ? null : own.getPrincipal();
    }

    @Override
    public boolean hasSessions() {
      return local.getUser(name) != null || remote.has(name);
    }

    @Override
    public @Nullable SimpSession getSession(@Nullable String id) {
      return getSessions().stream().filter(each -> each.getId().equals(id)).findAny().orElse(null);
    }

    @Override
    public Set<SimpSession> getSessions() {
      Set<SimpSession> sessions = remoteSessions();
      SimpUser own = local.getUser(name);
      if (own != null) {
        sessions.addAll(own.getSessions());
      }
      return sessions;
    }

    Set<SimpSession> remoteSessions() {
      Set<SimpSession> sessions = new HashSet<>();
      remote.sessionsOf(name).forEach(at -> sessions.add(new RemoteSession(this, at, remote)));
      return sessions;
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof SimpUser user && name.equals(user.getName());
    }

    @Override
    public int hashCode() {
      return name.hashCode();
    }

    @Override
    public String toString() {
      return "name=" + name + ", sessions=" + getSessions();
    }
  }

  private record RemoteSession(SimpUser user, StompDirectory.Session at, StompDirectory directory)
      implements SimpSession {
    @Override
    public String getId() {
      return at.id();
    }

    @Override
    public SimpUser getUser() {
      return user;
    }

    @Override
    public Set<SimpSubscription> getSubscriptions() {
      return directory.subscriptionsOf(at).stream()
          .<SimpSubscription>map(key -> new RemoteSubscription(this, key))
          .collect(toSet());
    }

    @Override
    public String toString() {
      return "id=" + getId() + ", subscriptions=" + getSubscriptions();
    }
  }

  private record RemoteSubscription(SimpSession session, StompKeys.Subscription key)
      implements SimpSubscription {
    @Override
    public String getId() {
      return key.id();
    }

    @Override
    public SimpSession getSession() {
      return session;
    }

    @Override
    public String getDestination() {
      return key.destination();
    }

    @Override
    public String toString() {
      return "destination=" + getDestination();
    }
  }
}
