package imroute.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Keeps the list of conversations current, or the row of only one conversation. */
final class Rows implements ViewReader.View {
  private static final int PAGE = 50;
  private static final int MAX_UNREAD = 1000;

  /** With more stale rows, reading the list is cheaper than reading each. */
  private static final int MAX_STALE = 16;

  final ViewReader reader;

  private final Session session;
  private final @Nullable Recipient only;
  private final Map<Recipient, Conversation> rows = new HashMap<>();
  private final Set<Recipient> stale = new LinkedHashSet<>();
  private boolean invalid = true;
  private boolean loaded;
  private boolean wantsMore;
  private boolean totalIsStale;
  private int total;

  /** The {@code before} of the next page, or 0 if all are loaded. */
  private long next;

  Rows(Session session, @Nullable Recipient only, Runnable changed) {
    this.session = session;
    this.only = only;
    this.reader = new ViewReader(session, this, changed);
  }

  @Nullable Conversation get(Recipient with) {
    return rows.get(with);
  }

  boolean isLoading() {
    return (!loaded || wantsMore) && session.endedBy() == null;
  }

  InboxState state() {
    List<Conversation> sorted = new ArrayList<>(rows.values());
    Collections.sort(sorted, (a, b) -> Unsigned.compare(at(b), at(a)));
    ImrouteException error = session.endedBy() == null ? reader.error : session.endedBy();
    int unread = next == 0 ? sum() : total;
    return new InboxState(
        Collections.unmodifiableList(sorted), unread, isLoading(), next != 0, error);
  }

  private int sum() {
    int sum = 0;
    for (Conversation row : rows.values()) {
      sum += row.isMuted() ? 0 : row.getUnread();
    }
    return sum;
  }

  private static long at(Conversation row) {
    return row.head.getLong("at");
  }

  void loadMore() {
    wantsMore = next != 0;
    reader.proceed();
  }

  void clear() {
    rows.clear();
    loaded = false;
  }

  @Override
  public void invalidate() {
    invalid = true;
  }

  @Override
  public void readNext() {
    if (invalid || stale.size() > MAX_STALE) {
      readAll();
    } else if (!stale.isEmpty()) {
      refresh(stale.iterator().next());
    } else if (wantsMore && next != 0) {
      readPages(next, PAGE, false);
    } else if (totalIsStale && next != 0) {
      readTotal();
    }
  }

  private void readAll() {
    invalid = false;
    stale.clear();
    if (only == null) {
      readPages(0, Math.max(PAGE, rows.size()), true);
    } else {
      refresh(only);
    }
  }

  private void readPages(long before, int wanted, boolean replace) {
    List<Conversation> found = new ArrayList<>();
    long[] cursor = {before};
    reader.read(
        page(before, wanted),
        (parts, result) -> {
          found.addAll(Conversation.of(parts, session));
          cursor[0] = result.getLong("before");
          boolean enough = cursor[0] == 0 || found.size() >= wanted;
          return enough ? null : page(cursor[0], wanted - found.size());
        },
        error -> {
          loaded = true;
          wantsMore &= replace && error == null && cursor[0] != 0;
          if (error == null) {
            if (replace) {
              rows.clear();
            }
            found.forEach(row -> rows.put(row.getWith(), row));
            total = replace ? Math.max(total, sum()) : total;
            next = cursor[0];
            totalIsStale = true;
          }
        });
  }

  private static Frame page(long before, int limit) {
    return new Frame("list").putLong("before", before).putInt("limit", Math.min(limit, 100));
  }

  private void refresh(Recipient with) {
    stale.remove(with);
    reader.read(
        with.conversationFrame("list"),
        (parts, result) -> {
          rows.remove(with);
          for (Conversation row : Conversation.of(parts, session)) {
            if (!Unsigned.above(next, at(row))) { // otherwise it belongs to a later page
              rows.put(with, row);
            }
          }
          return null;
        },
        error -> loaded = true);
  }

  private void readTotal() {
    totalIsStale = false;
    reader.read(
        new Frame("unread"),
        (parts, result) -> {
          total = result.getInt("count");
          return null;
        },
        error -> {});
  }

  @Override
  public void apply(Frame change) {
    Recipient with = Message.conversationOf(change, session.user());
    Conversation row = rows.get(with);
    if (Revision.isOne(change)) {
      Message last = row == null ? null : row.getLast();
      if (row != null && last != null) {
        rows.put(
            with, new Conversation(row.head, last.apply(new Revision(change, session.user()))));
      }
      return;
    }
    totalIsStale = true;
    Change.Kind kind = change.type().equals("deliver") ? null : new Change(change).getKind();
    if (kind == Change.Kind.LEFT || kind == Change.Kind.ERASED) {
      rows.remove(with);
    } else if (row != null) {
      rows.put(with, kind == null ? delivered(row, change) : changed(row, kind, change));
    } else if (kind == null || kind == Change.Kind.UPDATED) {
      stale.add(with);
    }
  }

  private Conversation refreshLater(Conversation row) {
    stale.add(row.getWith());
    return row;
  }

  private Conversation delivered(Conversation row, Frame deliver) {
    Message message = new Message(deliver, session);
    if (!Unsigned.above(message.getSeq(), row.getSeq())) {
      return row;
    }
    if (message.getSeq() != row.getSeq() + 1) {
      return refreshLater(row);
    }
    boolean isUnread =
        !(message.isMine() || message.isRecalled() || message.isImported())
            && Unsigned.above(message.getSeq(), row.getRead());
    Frame head = row.head.copy().putLong("seq", message.getSeq()).putLong("at", message.getAt());
    head.putInt("count", Math.min(MAX_UNREAD, row.getUnread() + (isUnread ? 1 : 0)));
    return new Conversation(head, message);
  }

  private Conversation changed(Conversation row, Change.Kind kind, Frame change) {
    Frame head = row.head.copy();
    long seq = change.getLong("seq");
    switch (kind) {
      case READ:
        if (!Recipient.userOf(change.getString("client")).equals(session.user())) {
          head.putLong("seen", Unsigned.max(seq, row.getSeen()));
        } else if (Unsigned.above(seq, row.getRead())) {
          head.putLong("read", seq).putInt("count", seq == row.getSeq() ? 0 : row.getUnread());
          if (seq != row.getSeq()) {
            refreshLater(row);
          }
        }
        break;
      case RECALLED:
      case DELETED:
        return recalled(row, seq, kind == Change.Kind.DELETED);
      case ROOM:
        if (Unsigned.above(change.getLong("at"), head.getLong("room_at"))) {
          head.putLong("room_at", change.getLong("at")).put("data", change.getString("data"));
        }
        break;
      case PREFERENCES:
        if (Unsigned.above(change.getLong("at"), head.getLong("own_at"))) {
          head.putLong("own_at", change.getLong("at"))
              .put("muted", change.getBoolean("muted"))
              .put("own_data", change.getString("own_data"));
        }
        break;
      default:
        if (change.has("recount")
            && seq == row.getSeq()
            && change.getLong("read") == row.getRead()) {
          head.putInt("count", change.getInt("count"));
        } else if (!change.has("own") || Unsigned.above(seq, row.getSeq())) {
          refreshLater(row);
        }
    }
    return new Conversation(head, row.getLast());
  }

  private Conversation recalled(Conversation row, long seq, boolean withAllBefore) {
    if (session.revision() < 5 && (withAllBefore || Unsigned.above(seq, row.getRead()))) {
      refreshLater(row); // such a node sends no new count
    }
    Message last = row.getLast();
    if (last != null && withAllBefore && !Unsigned.above(last.getSeq(), seq)) {
      return new Conversation(row.head, null);
    }
    return last != null && last.getSeq() == seq ? new Conversation(row.head, last.recalled()) : row;
  }
}
