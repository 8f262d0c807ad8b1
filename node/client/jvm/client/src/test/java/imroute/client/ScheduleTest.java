package imroute.client;

import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;

/** ChatIT schedules messages at a real node. */
final class ScheduleTest {
  @Test
  void keyAndTimeAreRequired() {
    assertThrows(IllegalArgumentException.class, () -> SendOptions.stored().schedule("", 1));
    assertThrows(IllegalArgumentException.class, () -> SendOptions.stored().schedule("k", 0));
    assertThrows(IllegalArgumentException.class, () -> SendOptions.stored().unschedule(""));
  }
}
