package imroute.driver;

import imroute.client.Storage;
import java.util.HashMap;
import java.util.Map;

/** One client's access to values that outlast it. */
public final class MemoryStorage implements Storage {
  private Map<String, String> values;
  private int capacity = Integer.MAX_VALUE;

  public MemoryStorage(Map<String, String> values) {
    this.values = values;
  }

  /** Keeps further writes from the values, as the end of the process would. */
  public synchronized void detach() {
    values = new HashMap<>(values);
  }

  /** Refuses values while it has as many as now. */
  public synchronized void makeFull() {
    capacity = values.size();
  }

  @Override
  public synchronized Map<String, String> load() {
    return new HashMap<>(values);
  }

  @Override
  public synchronized void put(String key, String value) {
    if (values.size() >= capacity && !values.containsKey(key)) {
      throw new IllegalStateException("the storage is full");
    }
    values.put(key, value);
  }

  @Override
  public synchronized void remove(String key) {
    values.remove(key);
  }
}
