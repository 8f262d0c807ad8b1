package imroute.spring;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.concurrent.atomic.LongAdder;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;

/** The starter's meters. They look their beans up late, since those may depend on the registry. */
@ConditionalOnClass(name = "io.micrometer.core.instrument.binder.MeterBinder")
class ImrouteMetrics {
  private final LongAdder socketGaps = new LongAdder();
  private final LongAdder stompGaps = new LongAdder();

  @EventListener(SocketGapEvent.class)
  void countSocketGap() {
    socketGaps.increment();
  }

  @EventListener(StompGapEvent.class)
  void countStompGap() {
    stompGaps.increment();
  }

  @Bean
  MeterBinder imrouteMeterBinder(
      ImrouteOptions options,
      ObjectProvider<ImrouteSockets> sockets,
      ObjectProvider<StompBridge> stomp) {
    return registry -> {
      bindSockets(registry, sockets);
      if (options.stomp().enabled()) {
        bindStomp(registry, stomp);
      }
    };
  }

  private void bindSockets(MeterRegistry registry, ObjectProvider<ImrouteSockets> sockets) {
    Gauge.builder("imroute.connected", () -> sockets.getObject().holder().getNode() == null ? 0 : 1)
        .register(registry);
    Gauge.builder("imroute.sockets", () -> sockets.getObject().count()).register(registry);
    FunctionCounter.builder("imroute.writes", sockets, bean -> bean.getObject().written.sum())
        .tag("outcome", "written")
        .register(registry);
    FunctionCounter.builder("imroute.writes", sockets, bean -> bean.getObject().failed.sum())
        .tag("outcome", "failed")
        .register(registry);
    FunctionCounter.builder("imroute.gaps", socketGaps, LongAdder::sum).register(registry);
  }

  private void bindStomp(MeterRegistry registry, ObjectProvider<StompBridge> stomp) {
    Gauge.builder("imroute.stomp.peers", () -> stomp.getObject().router.otherInstances())
        .register(registry);
    Gauge.builder("imroute.stomp.queued", () -> stomp.getObject().router.longestQueueBytes())
        .baseUnit("bytes")
        .register(registry);
    FunctionCounter.builder(
            "imroute.stomp.received", stomp, bean -> bean.getObject().received.sum())
        .register(registry);
    FunctionCounter.builder("imroute.stomp.gaps", stompGaps, LongAdder::sum).register(registry);
  }
}
