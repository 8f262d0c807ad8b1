package imroute.spring;

import imroute.client.Holder;

/** A bean of this type changes the connection's settings, such as its OkHttp client for TLS. */
public interface ImrouteCustomizer {
  /** Runs after the properties were applied. */
  void customize(Holder.Builder builder);
}
