package imroute.spring;

/**
 * A Spring event: STOMP messages between this instance and another may be lost. Both publish it.
 *
 * @param instance the other instance's id in the cluster
 * @param reason the limit that was passed, as text for a log
 */
public record StompGapEvent(String instance, String reason) {}
