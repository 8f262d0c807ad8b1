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
  private static final int MAX_SAVED_BYTES = 256 << 10;
  private static final long TOTAL_PAUSE_MILLIS = 250;

  /** With more stale rows, reading the list is cheaper than reading each. */
  private static final int MAX_STALE = 16;

  final ViewReader reader;

  private final Session session;
  private final @Nullable Recipient only;
  private final Map<Recipient, Conversation> rows = new HashMap<>();
  private final Set<Recipient> stale = new LinkedHashSet<>();
  private boolean wantsMore;
  private boolean totalIsStale;
  private int total;
  private Loop.Timer totalPause;

  /** The {@code before} of the next page, or 0 if all are loaded. */
  private long next;

  Rows(Session session, @Nullable Recipient only, Runnable changed) {
    this.session = session;
    this.only = only;
    this.totalPause = session.shared.loop.noTimer;
    this.reader = new ViewReader(session, this, changed);
  }

  @Nullable Conversation get(Recipient with) {
    return rows.get(with);
  }

  boolean isLoading() {
    return (!reader.isLoaded() || wantsMore) && session.endedBy() == null;
  }

  @Override
  public boolean isEmpty() {
    return rows.isEmpty();
  }

  private List<Conversation> sorted() {
    List<Conversation> sorted = new ArrayList<>(rows.values());
    Collections.sort(sorted, (a, b) -> Unsigned.compare(at(b), at(a)));
    return sorted;
  }

  InboxState state() {
    ImrouteException error = session.endedBy() == null ? reader.error : session.endedBy();
    return new InboxState(
        Collections.unmodifiableList(sorted()),
        unread(),
        isLoading(),
        next != 0,
        reader.isStale(),
        error);
  }

  private int unread() {
    return next == 0 ? sum() : total;
  }

  private int sum() {
    int sum = 0;
    for (Conversation row : rows.values()) {
      sum += share(row);
    }
    return sum;
  }

  /** Returns what a row adds to the unread total. */
  private static int share(Conversation row) {
    return row.isMuted() ? 0 : row.getUnread();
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
    next = 0;
    total = 0;
  }

  /** Drops what a list without observers does not keep. */
  void trim() {
    wantsMore = false;
    if (rows.size() > PAGE) {
      List<Conversation> sorted = sorted();
      total = unread();
      next = at(sorted.get(PAGE - 1));
      sorted.subList(PAGE, sorted.size()).forEach(row -> rows.remove(row.getWith()));
    }
  }

  /** Returns a header with the total, and then the heads and entries of the first page. */
  List<Frame> toFrames() {
    List<Conversation> page = sorted().subList(0, Math.min(PAGE, rows.size()));
    long before = rows.size() > PAGE ? at(page.get(PAGE - 1)) : next;
    List<Frame> frames = new ArrayList<>();
    frames.add(new Frame("list").putLong("before", before).putInt("count", unread()));
    long bytes = 0;
    for (Conversation row : page) {
      frames.add(row.head.copy().put("id", ""));
      Message last = row.getLast();
      if (last != null && bytes + last.size() <= MAX_SAVED_BYTES) {
        bytes += last.size();
        frames.add(last.toEntry());
      }
    }
    return frames;
  }

  void restore(Frame header, List<Frame> parts) {
    Conversation.of(parts, session).forEach(row -> rows.put(row.getWith(), row));
    next = header.getLong("before");
    total = header.getInt("count");
    reader.proceed();
  }

  @Override
  public void readMissing() {
    if (stale.size() > MAX_STALE) {
      readAll();
    } else if (!stale.isEmpty()) {
      refresh(stale.iterator().next());
    } else if (wantsMore && next != 0) {
      readPages(next, PAGE, false);
    } else if (totalIsStale && next != 0 && !totalPause.isSet()) {
      readTotal();
    }
  }

  @Override
  public void readAll() {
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
          wantsMore &= replace && error == null && cursor[0] != 0;
          if (error == null) {
            if (replace) {
              rows.clear();
            }
            found.forEach(row -> rows.put(row.getWith(), row));
            total = replace ? Math.max(total, sum()) : total;
            next = cursor[0];
            totalIsStale = true;
          } else if (error.getCode() == Code.FORBIDDEN) {
            clear();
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
          List<Conversation> found = Conversation.of(parts, session);
          boolean isOnLaterPage = !found.isEmpty() && Unsigned.above(next, at(found.get(0)));
          if (found.isEmpty() || isOnLaterPage) {
            totalIsStale |= rows.remove(with) != null || isOnLaterPage;
          } else {
            update(found.get(0));
          }
          return null;
        },
        error -> {
          if (error != null && error.getCode() == Code.FORBIDDEN) {
            rows.remove(with);
          }
        });
  }

  private void update(Conversation row) {
    Conversation former = rows.put(row.getWith(), row);
    totalIsStale |= former == null || share(former) != share(row);
  }

  private void readTotal() {
    totalIsStale = false;
    totalPause = session.shared.loop.after(TOTAL_PAUSE_MILLIS, reader::proceed);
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
    Change.Kind kind = change.type().equals("deliver") ? null : new Change(change).getKind();
    if (kind == Change.Kind.LEFT || kind == Change.Kind.ERASED) {
      rows.remove(with);
      totalIsStale = true;
      if (!change.has("at")) {
        refreshLater(with); // the result of an own leave may follow the head of a new membership
      }
    } else if (row != null) {
      update(kind == null ? delivered(row, change) : changed(row, kind, change));
    } else if (kind == null || kind == Change.Kind.UPDATED) {
      refreshLater(with);
    } else {
      totalIsStale |= kind != Change.Kind.READ || isOwn(change);
    }
  }

  private boolean isOwn(Frame mark) {
    return Recipient.userOf(mark.getString("client")).equals(session.user());
  }

  private void refreshLater(Recipient with) {
    if (stale.size() <= MAX_STALE) {
      stale.add(with);
    }
  }

  private Conversation refreshLater(Conversation row) {
    refreshLater(row.getWith());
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
        if (!isOwn(change)) {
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
          if (row.getLast() == null) {
            refreshLater(row); // the last message may be from before the user joined
          }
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
        Message last = row.getLast();
        if (last != null && last.isRecalled() && new Change(change).isByDeletedUser()) {
          reader.invalidate();
        }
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

  private static Conversation recalled(Conversation row, long seq, boolean withAllBefore) {
    Message last = row.getLast();
    if (last != null && withAllBefore && !Unsigned.above(last.getSeq(), seq)) {
      return new Conversation(row.head, null);
    }
    return last != null && last.getSeq() == seq ? new Conversation(row.head, last.recalled()) : row;
  }
}
