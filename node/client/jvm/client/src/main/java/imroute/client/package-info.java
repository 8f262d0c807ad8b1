/**
 * The imroute client for servers and for Android. Begin with {@link
 * imroute.client.Imroute#builder()}.
 *
 * <p>Every method may be called from any thread, and only {@code close} blocks. Futures fail with
 * an {@link imroute.client.ImrouteException}. Times are in milliseconds. The numbers {@code seq},
 * {@code at} and {@code epoch} are unsigned, and may need all 64 bits of their {@code long}.
 */
@NullMarked
package imroute.client;

import org.jspecify.annotations.NullMarked;
