package imroute.spring;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The users, sessions and subscriptions of the other instances, as their keys announce them, in any
 * order. Any thread may call it. Its lock comes after the router's.
 */
final class StompDirectory {
  /** Clients of SockJS choose their ids, so two instances may have the same one. */
  record Session(String instance, String id) {}

  private final Map<String, Set<Session>> sessionsOfUser = new HashMap<>();
  private final Map<Session, Set<StompKeys.Subscription>> subscriptions = new HashMap<>();

  synchronized void add(String instance, String key) {
    change(instance, key, true);
  }

  synchronized void remove(String instance, String key) {
    change(instance, key, false);
  }

  private void change(String instance, String key, boolean present) {
    StompKeys.Session session = StompKeys.parseSession(key);
    StompKeys.Subscription subscription = StompKeys.parseSubscription(key);
    if (session != null) {
      change(sessionsOfUser, session.user(), new Session(instance, session.id()), present);
    } else if (subscription != null) {
      change(subscriptions, new Session(instance, subscription.session()), subscription, present);
    }
  }

  private static <K, V> void change(Map<K, Set<V>> index, K key, V value, boolean present) {
    Set<V> values = index.computeIfAbsent(key, absent -> new HashSet<>(2));
    if (present) {
      values.add(value);
    } else {
      values.remove(value);
    }
    if (values.isEmpty()) {
      index.remove(key);
    }
  }

  synchronized boolean has(String user) {
    return sessionsOfUser.containsKey(user);
  }

  synchronized int userCount() {
    return sessionsOfUser.size();
  }

  synchronized List<String> users() {
    return List.copyOf(sessionsOfUser.keySet());
  }

  synchronized List<Session> sessionsOf(String user) {
    return List.copyOf(sessionsOfUser.getOrDefault(user, Set.of()));
  }

  synchronized List<StompKeys.Subscription> subscriptionsOf(Session session) {
    return List.copyOf(subscriptions.getOrDefault(session, Set.of()));
  }
}
