package imroute.client;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Mirrors the copies of {@link Views} in the storage, with one record for each. A record has the
 * view's frames as JSON texts, and their hash, so that a damaged one never shows a wrong text.
 */
final class SavedViews {
  private static final long SAVE_MILLIS = 1000;

  private final Loop loop;
  private final Records records;
  private final Views views;

  /** The hash of each record in the storage. */
  private Map<String, Long> saved = new HashMap<>();

  private Loop.Timer due;

  SavedViews(Loop loop, Records records, Views views) {
    this.loop = loop;
    this.records = records;
    this.views = views;
    this.due = loop.noTimer;
  }

  void changed() {
    if (!due.isSet()) {
      due = loop.after(SAVE_MILLIS, this::save);
    }
  }

  /** Leaves the records so far to their owner, who is not the one that has logged in. */
  void forget() {
    saved.clear();
  }

  void restore() {
    List<List<Frame>> copies = new ArrayList<>();
    for (Map.Entry<String, Frame> record : records.take(Records.VIEW).entrySet()) {
      try {
        copies.add(decode(record.getValue()));
        saved.put(record.getKey(), record.getValue().getLong("hash"));
      } catch (IOException | IllegalArgumentException e) {
        records.removeLater(record.getKey());
      }
    }
    Collections.sort(copies, (a, b) -> Long.compare(order(a), order(b)));
    copies.forEach(views::restore);
  }

  private static long order(List<Frame> copy) {
    return copy.get(0).getLong("order");
  }

  void flush() {
    if (due.isSet()) {
      due.cancel();
      save();
    }
  }

  private void save() {
    Map<String, Long> former = saved;
    saved = new HashMap<>();
    for (List<Frame> copy : views.toFrames()) {
      String key = records.keyFor(Records.VIEW, Recipient.of(copy.get(0)).toString());
      Frame record = encode(copy);
      Long hash = record.getLong("hash");
      saved.put(key, hash);
      if (!hash.equals(former.remove(key)) || !records.has(key)) {
        records.putLater(key, record);
      }
    }
    former.keySet().forEach(records::removeLater);
  }

  private static Frame encode(List<Frame> frames) {
    List<String> texts = new ArrayList<>();
    frames.forEach(frame -> texts.add(frame.toJson()));
    return new Frame().putLong("hash", Hashes.ofLines(texts)).put("frames", texts);
  }

  private static List<Frame> decode(Frame record) throws IOException {
    List<String> texts = record.getStrings("frames");
    if (texts.isEmpty() || record.getLong("hash") != Hashes.ofLines(texts)) {
      throw new IOException("the hash is wrong");
    }
    List<Frame> frames = new ArrayList<>();
    for (String text : texts) {
      frames.add(Frame.parse(text));
    }
    return frames;
  }
}
