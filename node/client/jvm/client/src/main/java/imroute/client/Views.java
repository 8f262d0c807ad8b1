package imroute.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The list and the threads of a client. Each exists only while it has observers. */
final class Views {
  private final Session session;
  private final Outbox outbox;
  private final Map<Recipient, ThreadView> threads = new HashMap<>();
  private @Nullable ListView list;

  private final class ListView {
    final Observers<InboxState> observers = new Observers<>(session.shared.loop, this::state);
    final Rows rows = new Rows(session, null, observers::changed);

    InboxState state() {
      return rows.state();
    }
  }

  private final class ThreadView {
    final Recipient with;
    final Observers<ThreadState> observers = new Observers<>(session.shared.loop, this::state);
    final Timeline timeline;
    final Rows row;

    ThreadView(Recipient with) {
      this.with = with;
      this.timeline = new Timeline(session, with, observers::changed);
      this.row = new Rows(session, with, observers::changed);
    }

    ThreadState state() {
      List<Message> messages = new ArrayList<>(timeline.messages.values());
      boolean isBehind = timeline.isLoading() || timeline.isBehind();
      return new ThreadState(
          Collections.unmodifiableList(messages),
          outbox.beside(with, messages, isBehind),
          row.get(with),
          timeline.isLoading() || row.isLoading(),
          timeline.hasEarlier(),
          session.endedBy() == null ? timeline.reader.error : session.endedBy());
    }
  }

  Views(Session session, Outbox outbox) {
    this.session = session;
    this.outbox = outbox;
  }

  void observe(Observers.Observer<InboxState> observer) {
    list = list == null ? new ListView() : list;
    list.rows.reader.proceed();
    list.observers.add(observer);
  }

  void forget(Observers.Observer<InboxState> observer) {
    if (list != null && list.observers.remove(observer)) {
      list.rows.reader.close();
      list = null;
    }
  }

  void observe(Recipient with, Observers.Observer<ThreadState> observer) {
    ThreadView thread = threads.computeIfAbsent(with, ThreadView::new);
    thread.timeline.reader.proceed();
    thread.row.reader.proceed();
    thread.observers.add(observer);
  }

  void forget(Recipient with, Observers.Observer<ThreadState> observer) {
    ThreadView thread = threads.get(with);
    if (thread != null && thread.observers.remove(observer)) {
      thread.timeline.reader.close();
      thread.row.reader.close();
      threads.remove(with);
      outboxChanged(with);
    }
  }

  void loadMore() {
    if (list != null) {
      list.rows.loadMore();
    }
  }

  void loadMore(Recipient with) {
    ThreadView thread = threads.get(with);
    if (thread != null) {
      thread.timeline.loadMore();
    }
  }

  /** Returns the state of a thread that is observed, or null. */
  @Nullable ThreadState state(Recipient with) {
    ThreadView thread = threads.get(with);
    return thread == null ? null : thread.state();
  }

  void outboxChanged(Recipient with) {
    ThreadView thread = threads.get(with);
    if (thread == null) {
      outbox.dropStored(with);
    } else {
      thread.observers.changed();
    }
  }

  void apply(Frame change) {
    Recipient with = Message.conversationOf(change, session.user());
    if (list != null) {
      list.rows.reader.apply(change);
    }
    ThreadView thread = threads.get(with);
    if (thread != null) {
      thread.timeline.reader.apply(change);
      thread.row.reader.apply(change);
    }
  }

  void reset() {
    if (list != null) {
      list.rows.clear();
    }
    for (ThreadView thread : threads.values()) {
      thread.timeline.clear();
      thread.row.clear();
    }
    readAgain();
  }

  /** Reads everything again, or shows that the client has ended. */
  void readAgain() {
    if (list != null) {
      list.rows.reader.readAgain();
    }
    for (ThreadView thread : threads.values()) {
      thread.timeline.reader.readAgain();
      thread.row.reader.readAgain();
    }
  }
}
