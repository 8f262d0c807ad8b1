package imroute.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What an id can do, whether it is a client or is held by a holder. A call waits for a connection
 * within its time-out, and is retried after a lost one without taking effect twice.
 */
public abstract class Endpoint {
  final Session session;
  final Loop loop;

  private final Outcome<@Nullable Void> connected = new Outcome<>();
  private final Outcome<ImrouteException> ended = new Outcome<>();

  Endpoint(Session session) {
    this.session = session;
    this.loop = session.shared.loop;
  }

  /** Returns the id. The token may decide it at the first login. */
  public String getId() {
    return session.id();
  }

  /** Returns the number of the latest login, which rises with each owner of the id, or 0. */
  public long getEpoch() {
    return session.epoch();
  }

  /** Returns a future for the first login. It fails if the id ends before that. */
  public CompletableFuture<@Nullable Void> connected() {
    return connected.future();
  }

  /** Returns a future for the reason why the id has ended permanently. It never fails. */
  public CompletableFuture<ImrouteException> ended() {
    return ended.future();
  }

  /** Sends a live message. */
  public CompletableFuture<Result> send(Recipient to, String text) {
    return send(to, text, SendOptions.live());
  }

  /** Sends a live message to one id. */
  public CompletableFuture<Result> send(String id, String text) {
    return send(Recipient.client(id), text);
  }

  /** Sends a live or stored message. */
  public CompletableFuture<Result> send(Recipient to, String text, SendOptions options) {
    return send(options.call(to, Payload.of(text), session.shared));
  }

  /** Sends a copy of these bytes. */
  public CompletableFuture<Result> send(Recipient to, byte[] bytes, SendOptions options) {
    return send(options.call(to, Payload.of(bytes), session.shared));
  }

  /** Stores a message for a user or a group, so that it also reaches those who are offline. */
  public CompletableFuture<Result> store(Recipient to, String text) {
    return send(to, text, SendOptions.stored());
  }

  private CompletableFuture<Result> send(Call call) {
    return call(call, (parts, result) -> new Result(result));
  }

  /** Asks a service or a client, which answers with {@link Message#reply(String)}. */
  public CompletableFuture<Message> request(Recipient to, String text) {
    return request(to, Payload.of(text), SendOptions.live());
  }

  /** Asks with the options of a live message, such as a time-out or {@link SendOptions#once}. */
  public CompletableFuture<Message> request(Recipient to, String text, SendOptions options) {
    return request(to, Payload.of(text), options);
  }

  /** Asks with bytes. */
  public CompletableFuture<Message> request(Recipient to, byte[] bytes, SendOptions options) {
    return request(to, Payload.of(bytes), options);
  }

  private CompletableFuture<Message> request(Recipient to, Payload payload, SendOptions options) {
    Call call = options.request(to, payload, session.shared);
    return call(call, (parts, answer) -> new Message(answer, session));
  }

  /** Becomes an instance of a service, which takes up to 64 requests at once. */
  public CompletableFuture<Subscription> serve(String name, Service service) {
    return serve(name, 64, service);
  }

  /** Becomes an instance of a service, which takes up to {@code concurrency} requests at once. */
  public CompletableFuture<Subscription> serve(String name, int concurrency, Service service) {
    Settings.positive("concurrency", concurrency);
    Objects.requireNonNull(service, "service");
    Frame join = Memberships.joinService(name, concurrency);
    return subscribe(
        () -> {
          if (!session.memberships().serve(name, concurrency, service)) {
            throw new ImrouteException(Code.BAD_REQUEST, "this id serves " + name + " already");
          }
          return listOf(join);
        },
        () -> {
          if (session.memberships().stopServing(name, service)) {
            session.calls.start(new Call(Recipient.service(name).frame("leave")).forThisLogin());
          }
        });
  }

  /**
   * Joins a group, until {@link #leave} or the end of the id. After a temporary failure, as in an
   * outage, the SDK retries the join until it takes effect or is refused.
   */
  public CompletableFuture<@Nullable Void> join(String group) {
    return changeMembership("join", group);
  }

  /** Leaves a group that was joined with {@link #join}. */
  public CompletableFuture<@Nullable Void> leave(String group) {
    return changeMembership("leave", group);
  }

  private CompletableFuture<@Nullable Void> changeMembership(String type, String group) {
    Call call = new Call(new Frame(type).put("to", group)).within(session.shared.timeoutMillis);
    return this.<@Nullable Void>call(
        call, (parts, result) -> null, () -> session.memberships().change(call));
  }

  /** Makes the user a persistent member, whose devices get what was stored while they were away. */
  public CompletableFuture<@Nullable Void> joinPersistently(String group) {
    return run(
        new Frame("join").put("to", group).put("keep", true),
        () -> {
          if (!session.hasSync()) { // no sync puts the next session into the group
            session.memberships().groups.add(group);
          }
        });
  }

  /** Ends the persistent membership of the user. */
  public CompletableFuture<@Nullable Void> leavePersistently(String group) {
    return run(
        new Frame("leave").put("to", group).put("keep", true),
        () -> session.memberships().groups.remove(group));
  }

  /** Reports whether these ids or users are online, and then every change. */
  public CompletableFuture<Subscription> watch(Collection<String> ids, Consumer<Presence> each) {
    Set<String> wanted = new TreeSet<>(ids);
    Watches.Watcher<Presence> watcher = new Watches.Watcher<>(each);
    return subscribe(
        () -> session.watches().add(wanted, watcher),
        () -> session.watches().remove(wanted, watcher));
  }

  /** Reports all users who are online in a group, now and after every change. */
  public CompletableFuture<Subscription> watchGroup(String group, Consumer<Set<String>> each) {
    Objects.requireNonNull(group, "group");
    Watches.Watcher<Set<String>> watcher = new Watches.Watcher<>(each);
    return subscribe(
        () -> listOf(session.watches().add(group, watcher)),
        () -> session.watches().remove(group, watcher));
  }

  /**
   * Returns the last stored messages before a {@code seq}, the oldest first. 0 means the end of the
   * conversation. A page may be shorter than the limit, and is empty at the beginning.
   */
  public CompletableFuture<List<Message>> history(Recipient with, long before, int limit) {
    return fetch(with.conversationFrame("fetch").putLong("before", before), limit);
  }

  /** Returns the first stored messages after a {@code seq}. 0 means the beginning. */
  public CompletableFuture<List<Message>> historyAfter(Recipient with, long after, int limit) {
    Frame fetch = with.conversationFrame("fetch").putLong("after", after);
    return fetch(fetch.putLong("first", after == 0 ? 1 : 0), limit);
  }

  private CompletableFuture<List<Message>> fetch(Frame fetch, int limit) {
    return each(fetch.putInt("limit", limit), entry -> new Message(entry, session));
  }

  /** Returns up to 100 conversations. {@code before} is 0, or the {@code next} of a page. */
  public CompletableFuture<ConversationPage> conversations(long before, int limit) {
    return call(
        new Frame("list").putLong("before", before).putInt("limit", limit),
        (parts, result) ->
            new ConversationPage(Conversation.of(parts, session), result.getLong("before")));
  }

  /** Returns one conversation, or null if the user does not have it. */
  public CompletableFuture<@Nullable Conversation> conversation(Recipient with) {
    return this.<@Nullable Conversation>call(
        with.conversationFrame("list"),
        (parts, result) -> parts.isEmpty() ? null : Conversation.of(parts, session).get(0));
  }

  /** Returns the unread total of all conversations that are not muted. */
  public CompletableFuture<Integer> unread() {
    return call(new Frame("unread"), (parts, result) -> result.getInt("count"));
  }

  /** Returns up to 100 persistent members, sorted, after the user {@code after}, or from "". */
  public CompletableFuture<List<Member>> roster(String group, String after) {
    return each(Recipient.group(group).frame("roster").put("client", after), Member::new);
  }

  /** Marks everything up to this message as read. */
  public CompletableFuture<@Nullable Void> markRead(Recipient with, long seq) {
    return run(about("mark", with, seq));
  }

  /** Deletes the payload of an own message, for everybody. */
  public CompletableFuture<@Nullable Void> recall(Recipient with, long seq) {
    return run(about("recall", with, seq));
  }

  /** Replaces the text of an own message. */
  public CompletableFuture<@Nullable Void> edit(Recipient with, long seq, String text) {
    return editIf(with, seq, 0, text);
  }

  /** Edits, but fails with {@code VERSION_MISMATCH} if the text has changed since that version. */
  public CompletableFuture<@Nullable Void> editIf(
      Recipient with, long seq, long version, String text) {
    return run(about("edit", with, seq).putLong("if_version", version).put("payload", text));
  }

  /** Replaces the JSON text beside an own message. The text {@code null} removes it. */
  public CompletableFuture<@Nullable Void> setData(Recipient with, long seq, String json) {
    return run(about("data", with, seq).put("payload", json));
  }

  /** Sets a reaction, such as an emoji. */
  public CompletableFuture<@Nullable Void> react(Recipient with, long seq, String key) {
    return run(about("react", with, seq).put("key", key));
  }

  /** Removes a reaction of this user. */
  public CompletableFuture<@Nullable Void> unreact(Recipient with, long seq, String key) {
    return run(about("unreact", with, seq).put("key", key));
  }

  /** Returns up to 100 users who have set a reaction, sorted, after {@code after}, or from "". */
  public CompletableFuture<List<String>> reactors(
      Recipient with, long seq, String key, String after) {
    return names(about("reactions", with, seq).put("key", key).put("client", after));
  }

  /** Opens a stored message that grows piece by piece. */
  public CompletableFuture<MessageStream> stream(Recipient to) {
    return stream(to, SendOptions.stored());
  }

  /** Opens a stream with a key, data or an exclusive author. */
  public CompletableFuture<MessageStream> stream(Recipient to, SendOptions options) {
    Call call = options.keep().call(to, Payload.EMPTY, session.shared);
    call.frame.put("open", true).putLong("author", Shared.random());
    return call(call, (parts, result) -> MessageStream.begin(this, call.frame, result));
  }

  /** Stops a streamed message, which keeps its text so far. */
  public CompletableFuture<@Nullable Void> stop(Recipient with, long seq) {
    return run(about("stop", with, seq));
  }

  /** Turns the push notifications of a conversation off or on, for all devices of the user. */
  public CompletableFuture<@Nullable Void> setMuted(Recipient with, boolean muted) {
    return run(with.conversationFrame("prefer").put("set_muted", true).put("muted", muted));
  }

  /** Keeps up to 1 KiB with a conversation, which only this user sees. */
  public CompletableFuture<@Nullable Void> setOwnData(Recipient with, String text) {
    return run(with.conversationFrame("prefer").put("set_own_data", true).put("own_data", text));
  }

  /** Stops the direct messages of another user to this one. */
  public CompletableFuture<@Nullable Void> block(String user) {
    return run(new Frame("block").put("to", user));
  }

  /** Ends a block. */
  public CompletableFuture<@Nullable Void> unblock(String user) {
    return run(new Frame("unblock").put("to", user));
  }

  /** Returns the users whom this one blocks. */
  public CompletableFuture<List<String>> blocked() {
    return names(new Frame("blocked"));
  }

  static Frame about(String type, Recipient with, long seq) {
    return with.conversationFrame(type).putLong("seq", seq);
  }

  private static List<Frame> listOf(Frame frame) {
    return Collections.singletonList(frame);
  }

  private CompletableFuture<List<String>> names(Frame query) {
    return call(
        query,
        (parts, result) -> {
          List<String> names = new ArrayList<>();
          parts.forEach(part -> names.addAll(part.getStrings("ids")));
          return names;
        });
  }

  private <T> CompletableFuture<List<T>> each(Frame query, Function<Frame, T> convert) {
    return call(
        query,
        (parts, result) -> {
          List<T> all = new ArrayList<>();
          parts.forEach(part -> all.add(convert.apply(part)));
          return all;
        });
  }

  CompletableFuture<@Nullable Void> run(Frame frame) {
    return run(frame, () -> {});
  }

  private CompletableFuture<@Nullable Void> run(Frame frame, Runnable onSuccess) {
    return this.<@Nullable Void>call(
        frame,
        (parts, result) -> {
          onSuccess.run();
          return null;
        });
  }

  private <T extends @Nullable Object> CompletableFuture<T> call(
      Frame frame, BiFunction<List<Frame>, Frame, T> convert) {
    return call(new Call(frame).within(session.shared.timeoutMillis), convert);
  }

  private <T extends @Nullable Object> CompletableFuture<T> call(
      Call call, BiFunction<List<Frame>, Frame, T> convert) {
    return call(call, convert, () -> session.calls.start(call));
  }

  /** Starts a call. The loop runs {@code start}, and converts the parts and the result. */
  private <T extends @Nullable Object> CompletableFuture<T> call(
      Call call, BiFunction<List<Frame>, Frame, T> convert, Runnable start) {
    CompletableFuture<T> future = new CompletableFuture<>();
    Shared shared = session.shared;
    int weight = call.frame.weight();
    if (!shared.reserve(weight)) {
      future.completeExceptionally(new ImrouteException(Code.OVERLOADED, "too many calls wait"));
      return future;
    }
    call.future = future;
    call.onResult =
        result -> {
          shared.release(weight);
          try {
            loop.complete(future, convert.apply(call.parts, result));
          } catch (IllegalArgumentException e) {
            loop.fail(future, new ImrouteException(Code.UNKNOWN, "the answer is malformed", e));
          }
        };
    call.onFailure =
        why -> {
          shared.release(weight);
          loop.fail(future, why);
        };
    if (!post(future, start)) {
      shared.release(weight);
    } else if (call.wantsAnswer) {
      future.whenComplete((answer, error) -> {
        if (future.isCancelled()) {
          loop.post(() -> session.calls.cancel(call));
        }
      });
    }
    return future;
  }

  /** Registers something in the loop, sends its frames, and undoes it if one of them fails. */
  private CompletableFuture<Subscription> subscribe(Supplier<List<Frame>> add, Runnable remove) {
    CompletableFuture<Subscription> future = new CompletableFuture<>();
    Subscription subscription = () -> loop.post(remove);
    post(
        future,
        () -> {
          List<CompletableFuture<?>> calls = new ArrayList<>();
          try {
            add.get().forEach(frame -> calls.add(run(frame)));
          } catch (ImrouteException e) {
            loop.fail(future, e);
            return;
          }
          CompletableFuture.allOf(calls.toArray(new CompletableFuture<?>[0]))
              .whenCompleteAsync(
                  (done, error) -> {
                    if (error != null || !future.complete(subscription)) {
                      subscription.close();
                    }
                    if (error != null) {
                      future.completeExceptionally(Outcome.unwrap(error));
                    }
                  },
                  loop.workers);
        });
    return future;
  }

  /** Runs a task of the application in the loop, or fails its future if the loop has ended. */
  boolean post(CompletableFuture<?> future, Runnable task) {
    boolean posted =
        loop.dispatch(() -> {
          used();
          task.run();
        });
    if (!posted) {
      future.completeExceptionally(whyEnded());
    }
    return posted;
  }

  ImrouteException whyEnded() {
    ImrouteException why = session.endedBy();
    return why == null ? new ImrouteException(Code.BYE, "") : why;
  }

  /** The loop calls this before each call of the application. */
  void used() {}

  void announceConnected() {
    connected.complete(loop, null);
  }

  /** Tells the application of the end. The futures are done before {@code then} runs. */
  void announceEnd(ImrouteException why, Runnable then) {
    connected.fail(loop, why);
    session.receiver.tellEnd(why);
    ended.complete(loop, why, then);
  }
}
