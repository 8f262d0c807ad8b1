/**
 * Connects a Spring Boot app to an imroute cluster. Inject {@link imroute.spring.ImrouteSockets},
 * and attach each WebSocket under its user's id.
 */
@NullMarked
package imroute.spring;

import org.jspecify.annotations.NullMarked;
