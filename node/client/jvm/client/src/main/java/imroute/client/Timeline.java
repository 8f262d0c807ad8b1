package imroute.client;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Keeps the latest messages of one conversation current, in order and without gaps. */
final class Timeline implements ViewReader.View {
  private static final int PAGE = 30;
  private static final int LARGE_PAGE = 100;

  /** Beyond this number, each new message drops the oldest. */
  private static final int MAX_MESSAGES = 1000;

  final ViewReader reader;
  final TreeMap<Long, Message> messages = new TreeMap<>(Unsigned::compare);

  private final Session session;
  private final Recipient with;
  private boolean invalid = true;
  private boolean loaded;
  private boolean wantsEarlier;
  private boolean hasEarlier;

  /** The highest seq that is known to exist. Messages are missing while it is above the last. */
  private long announced;

  Timeline(Session session, Recipient with, Runnable changed) {
    this.session = session;
    this.with = with;
    this.reader = new ViewReader(session, this, changed);
  }

  boolean isLoading() {
    return (!loaded || wantsEarlier) && session.endedBy() == null;
  }

  /** Returns whether later messages are known to exist, and are being read. */
  boolean isBehind() {
    return invalid || reader.isReading() || Unsigned.above(announced, last());
  }

  boolean hasEarlier() {
    return hasEarlier;
  }

  long last() {
    return messages.isEmpty() ? 0 : messages.lastKey();
  }

  void loadMore() {
    wantsEarlier = hasEarlier;
    reader.proceed();
  }

  void clear() {
    messages.clear();
    announced = 0;
    loaded = false;
  }

  @Override
  public void invalidate() {
    invalid = true;
  }

  @Override
  public void readNext() {
    boolean lacksLater = Unsigned.above(announced, last());
    if (invalid || (messages.isEmpty() && (lacksLater || wantsEarlier))) {
      invalid = false;
      announced = 0;
      readBack(0, messages.isEmpty() ? -1 : messages.firstKey());
    } else if (lacksLater) {
      readLater();
    } else if (wantsEarlier) {
      readBack(messages.firstKey(), -1);
    }
  }

  private Frame fetch(String side, long seq, int limit) {
    return with.conversationFrame("fetch").putLong(side, seq).putInt("limit", limit);
  }

  /**
   * Reads a page before a message, or from the end, and further pages down to {@code first}. What
   * is read from the end replaces the messages, which may have changed in any way meanwhile.
   */
  private void readBack(long before, long first) {
    TreeMap<Long, Message> found = new TreeMap<>(Unsigned::compare);
    int most = Math.max(MAX_MESSAGES, messages.size());
    boolean[] atBeginning = {false};
    reader.read(
        fetch("before", before, before == 0 ? clamp(messages.size()) : PAGE),
        (parts, result) -> {
          parts.forEach(part -> found.put(part.getLong("seq"), new Message(part, session)));
          atBeginning[0] = parts.isEmpty() || found.firstKey() == 1;
          if (atBeginning[0] || found.size() >= most) {
            return null;
          }
          long lacking = Unsigned.above(found.firstKey(), first) ? found.firstKey() - first : 0;
          lacking = Math.max(lacking < 0 ? LARGE_PAGE : lacking, PAGE - found.size());
          return lacking <= 0
              ? null
              : fetch("before", found.firstKey(), (int) Math.min(lacking, LARGE_PAGE));
        },
        error -> {
          loaded = true;
          wantsEarlier &= before == 0 && error == null && !atBeginning[0] && !messages.isEmpty();
          if (error == null) {
            if (before == 0) {
              messages.clear();
            }
            messages.putAll(found);
            hasEarlier = !atBeginning[0];
          } else if (error.getCode() == Code.FORBIDDEN) {
            messages.clear();
            hasEarlier = false;
          }
        });
  }

  private static int clamp(int count) {
    return Math.max(PAGE, Math.min(count, LARGE_PAGE));
  }

  private void readLater() {
    long asked = announced;
    List<Frame> found = new ArrayList<>();
    reader.read(
        fetch("after", last(), LARGE_PAGE),
        (parts, result) -> {
          found.addAll(parts);
          return null;
        },
        error -> {
          found.forEach(entry -> append(new Message(entry, session)));
          if (found.isEmpty() && announced == asked) {
            announced = 0; // those messages are not for this user
          }
        });
  }

  private void append(Message message) {
    messages.put(message.getSeq(), message);
    if (messages.size() > MAX_MESSAGES) {
      messages.pollFirstEntry();
      hasEarlier = true;
    }
  }

  @Override
  public void apply(Frame change) {
    long seq = change.getLong("seq");
    Message message = messages.get(seq);
    if (change.type().equals("deliver")) {
      if (seq == last() + 1) {
        append(new Message(change, session));
      }
      announced = Unsigned.max(announced, seq);
    } else if (Revision.isOne(change)) {
      if (message != null) {
        messages.put(seq, message.apply(new Revision(change, session.user())));
      }
    } else {
      apply(new Change(change), change, message);
    }
  }

  private void apply(Change change, Frame frame, @Nullable Message message) {
    switch (change.getKind()) {
      case UPDATED:
        // A head without a message, or after a refusal, tells of a new membership.
        invalid |= !frame.has("seq") || reader.error != null;
        announced = Unsigned.max(announced, change.getSeq());
        break;
      case RECALLED:
        if (message != null) {
          messages.put(change.getSeq(), message.recalled());
        }
        break;
      case DELETED:
      case ERASED:
        hasEarlier &=
            !messages.isEmpty() && Unsigned.above(messages.firstKey(), change.getSeq() + 1);
        messages.headMap(change.getSeq(), true).clear();
        break;
      case LEFT:
        messages.clear();
        invalid = true;
        break;
      case ROOM:
        hasEarlier |= frame.getBoolean("all_history") && !messages.containsKey(1L);
        invalid |= frame.getBoolean("all_history") && messages.isEmpty();
        break;
      default:
        break;
    }
  }
}
