package imroute.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The list and the threads of a client.
 *
 * <p>A view without observers stays as a bounded copy, so that it shows something offline. A copy
 * applies the changes that come, but sends no query for them. What it misses between two logins is
 * never patched in: each login reads all views again, the observed ones first. That is how recalls,
 * removals and restores reach the copies.
 */
final class Views {
  private static final int MAX_COPIES = 10;
  private static final long SHOW_COPY_AFTER_MILLIS = 1000;

  private final Session session;
  private final Outbox outbox;
  private final boolean areSaved;
  private final boolean newestFirst;
  private final Rows list;
  private final Observers<InboxState> listObservers;
  final Observers<List<Outgoing>> unsentObservers;

  /** The one that was opened or closed last comes last. */
  private final Map<Recipient, ThreadView> threads = new LinkedHashMap<>();

  private long uses;
  private boolean isCheckDue;
  private @Nullable Runnable afterEarlyRead;

  Runnable onChange = () -> {};

  private final class ThreadView {
    final Recipient with;
    final Observers<ThreadState> observers = new Observers<>(session.shared.loop, this::state);
    final Timeline timeline;
    final Rows row;
    long lastUse;
    Loop.@Nullable Timer hiding;

    ThreadView(Recipient with) {
      this.with = with;
      this.timeline = new Timeline(session, with, newestFirst, this::changed);
      this.row = new Rows(session, with, this::changed);
    }

    boolean isObserved() {
      return timeline.reader.isObserved();
    }

    /** Programs may take the first messages for current ones, so a quick read goes first. */
    void hideCopy() {
      hiding =
          session.shared.loop.after(
              SHOW_COPY_AFTER_MILLIS,
              () -> {
                hiding = null;
                observers.changed();
              });
    }

    List<Message> shown() {
      return hiding == null ? new ArrayList<>(timeline.messages.values()) : new ArrayList<>();
    }

    void stopHiding() {
      if (hiding != null) {
        hiding.cancel();
        hiding = null;
      }
    }

    void changed() {
      if (timeline.reader.isLoaded()) {
        stopHiding();
      }
      if (!isObserved()) {
        timeline.trim();
      }
      viewChanged();
      observers.changed();
    }

    @Nullable Conversation conversation() {
      boolean hasOwn = isObserved() && row.reader.isLoaded();
      return hasOwn || list.get(with) == null ? row.get(with) : list.get(with);
    }

    ThreadState state() {
      List<Message> messages = shown();
      return new ThreadState(
          Collections.unmodifiableList(messages),
          outbox.beside(with, messages, timeline.isBehind()),
          conversation(),
          timeline.isLoading() || row.isLoading(),
          hiding == null && timeline.hasEarlier(),
          hiding == null && timeline.hasNewer(),
          timeline.isStale() || row.reader.isStale(),
          session.endedBy() == null ? timeline.reader.error : session.endedBy());
    }
  }

  Views(Session session, Outbox outbox, boolean areSaved, boolean newestFirst) {
    this.newestFirst = newestFirst;
    this.areSaved = areSaved;
    this.session = session;
    this.outbox = outbox;
    this.list = new Rows(session, null, this::listChanged);
    this.listObservers = new Observers<>(session.shared.loop, list::state);
    this.unsentObservers = new Observers<>(session.shared.loop, outbox::unsent);
  }

  private void listChanged() {
    if (!list.reader.isObserved()) {
      list.trim();
    }
    viewChanged();
    listObservers.changed();
  }

  private void viewChanged() {
    onChange.run();
    if (!isCheckDue) {
      isCheckDue = session.shared.loop.post(this::continueIfIdle);
    }
  }

  /** Begins what has waited for the queries of other views. */
  private void continueIfIdle() {
    isCheckDue = false;
    List<ViewReader> readers = readers();
    for (ViewReader reader : readers) {
      if (reader.isReading()) {
        return;
      }
    }
    Runnable waiting = afterEarlyRead;
    afterEarlyRead = null;
    if (waiting != null) {
      waiting.run();
    } else if (session.sync().isCurrent()) {
      readOneCopy(readers);
    }
  }

  /** Reads one at a time, so that a chat which the user opens waits for one page at most. */
  private static void readOneCopy(List<ViewReader> readers) {
    for (ViewReader reader : readers) {
      reader.readIfInvalid();
      if (reader.isReading()) {
        return;
      }
    }
  }

  /** Returns the observed threads and then the others, each with the most recent first. */
  private List<ThreadView> byRecency() {
    List<ThreadView> sorted = new ArrayList<>(threads.values());
    Collections.reverse(sorted);
    Collections.sort(sorted, (a, b) -> Boolean.compare(b.isObserved(), a.isObserved()));
    return sorted;
  }

  /** Returns the readers of the observed threads, of the list, and of the other threads. */
  private List<ViewReader> readers() {
    List<ViewReader> readers = new ArrayList<>();
    int observed = 0;
    for (ThreadView thread : byRecency()) {
      readers.add(thread.row.reader);
      readers.add(thread.timeline.reader);
      observed = thread.isObserved() ? readers.size() : observed;
    }
    readers.add(observed, list.reader);
    return readers;
  }

  void observe(Observers.Observer<InboxState> observer) {
    list.reader.setObserved(true);
    listObservers.add(observer);
  }

  void forget(Observers.Observer<InboxState> observer) {
    if (listObservers.remove(observer)) {
      list.reader.setObserved(false);
    }
  }

  private ThreadView use(Recipient with) {
    ThreadView thread = threads.remove(with);
    thread = thread == null ? new ThreadView(with) : thread;
    thread.lastUse = ++uses;
    threads.put(with, thread);
    return thread;
  }

  void observe(Recipient with, Observers.Observer<ThreadState> observer) {
    ThreadView thread = use(with);
    boolean reopens = !thread.isObserved() && !thread.timeline.isEmpty();
    thread.timeline.reader.setObserved(true);
    if (reopens && !areSaved && session.channel() != null) {
      thread.hideCopy();
    }
    thread.row.reader.setObserved(true);
    thread.observers.add(observer);
  }

  void forget(Recipient with, Observers.Observer<ThreadState> observer) {
    ThreadView thread = threads.get(with);
    if (thread != null && thread.observers.remove(observer)) {
      thread.stopHiding();
      thread.timeline.reader.setObserved(false);
      thread.row.reader.setObserved(false);
      openAt(with, 0);
      outboxChanged(with);
    }
  }

  /** Moves a thread to a message, or with 0 to its end. */
  void openAt(Recipient with, long seq) {
    use(with).timeline.openAt(seq);
    dropSurplusCopies();
  }

  private void dropSurplusCopies() {
    int copies = 0;
    for (ThreadView thread : byRecency()) {
      boolean isUseless = thread.timeline.isEmpty() && !thread.timeline.hasAnchor();
      if (!thread.isObserved() && (isUseless || ++copies > MAX_COPIES)) {
        threads.remove(thread.with);
      }
    }
  }

  private @Nullable ThreadView observed(Recipient with) {
    ThreadView thread = threads.get(with);
    return thread != null && thread.isObserved() ? thread : null;
  }

  boolean isObserved(Recipient with) {
    return observed(with) != null;
  }

  void loadMore() {
    if (list.reader.isObserved()) {
      list.loadMore();
    }
  }

  void loadMore(Recipient with) {
    ThreadView thread = observed(with);
    if (thread != null) {
      thread.timeline.loadMore();
    }
  }

  void loadNewer(Recipient with) {
    ThreadView thread = observed(with);
    if (thread != null) {
      thread.timeline.loadNewer();
    }
  }

  /** Returns the seq up to which the views would mark a conversation as read, or 0. */
  long lastUnread(Recipient with) {
    ThreadView thread = threads.get(with);
    Conversation row = thread == null ? list.get(with) : thread.conversation();
    long seq = thread == null ? 0 : Marks.lastComplete(thread.shown());
    Message last = row == null ? null : row.getLast();
    if (last != null && !last.isOpen() && !isObserved(with)) {
      seq = Unsigned.max(seq, last.getSeq());
    }
    return row == null || Unsigned.above(seq, row.getRead()) ? seq : 0;
  }

  void outboxChanged(Recipient with) {
    unsentObservers.changed();
    ThreadView thread = observed(with);
    if (thread == null) {
      outbox.dropStored(with);
    } else {
      thread.observers.changed();
    }
  }

  void apply(Frame change) {
    list.reader.apply(change);
    ThreadView thread = threads.get(Message.conversationOf(change, session.user()));
    if (thread != null) {
      thread.timeline.reader.apply(change);
      thread.row.reader.apply(change);
    }
  }

  void reset() {
    list.clear();
    for (ThreadView thread : threads.values()) {
      thread.timeline.clear();
      thread.row.clear();
    }
    readers().forEach(ViewReader::restart);
    readAgain();
  }

  /** Reads everything again, or shows that the client is offline or has ended. */
  void readAgain() {
    List<ViewReader> readers = readers();
    readers.forEach(ViewReader::invalidate);
    readers.forEach(ViewReader::proceed);
    unsentObservers.changed(); // they say why they wait
  }

  /** Tries once to read the observed views, ahead of a sync that may take long. */
  void readEarly(Runnable then) {
    for (ViewReader reader : readers()) {
      if (reader.isObserved()) {
        reader.readIfInvalid();
      }
    }
    afterEarlyRead = then;
    continueIfIdle();
  }

  /** Returns the frames of each view that is worth saving. The first of each is its header. */
  List<List<Frame>> toFrames() {
    List<List<Frame>> copies = new ArrayList<>();
    for (ThreadView thread : byRecency()) {
      if (copies.size() < MAX_COPIES && !thread.timeline.isEmpty()) {
        List<Frame> frames = thread.timeline.toFrames();
        frames.get(0).putLong("order", thread.lastUse);
        copies.add(frames);
      }
    }
    if (!list.isEmpty()) {
      copies.add(list.toFrames());
    }
    return copies;
  }

  /** Takes one result of {@link #toFrames}, before the views are read. The oldest comes first. */
  void restore(List<Frame> frames) {
    Frame header = frames.get(0);
    List<Frame> parts = frames.subList(1, frames.size());
    if (header.type().equals("list")) {
      list.restore(header, parts);
    } else {
      uses = Math.max(uses, header.getLong("order") - 1);
      use(Recipient.of(header)).timeline.restore(header, parts);
      dropSurplusCopies();
    }
  }
}
