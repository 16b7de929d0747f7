package observe

import "github.com/moldau/moldau/internal/protocol/healthapi"

func (e emitter) host(h *healthapi.Host) {
	e.gauge("moldau_unreachable_brokers", "Brokers in service whose inter-broker listener this broker cannot reach.", float64(len(h.Brokers)))
	e.gauge("moldau_unreachable_controllers", "Controllers that do not respond to this broker's heartbeats, including those that are down.", float64(len(h.Controllers)))
	e.gauge("moldau_broker_cut_off", "1 while this broker is cut off from the cluster, and names no leaders.", boolValue(h.CutOff))
	e.gauge("moldau_broker_avoided", "1 while the controller moves leaderships away from this broker because of broken links.", boolValue(h.Avoided))
	for _, cause := range []healthapi.Resource{healthapi.Disk, healthapi.Network, healthapi.Unstable} {
		const help = "1 while this broker is demoted. The cause is a slow disk, a slow network or an unstable broker."
		e.gauge("moldau_broker_demoted", help, boolValue(h.Demotion == cause), "cause", string(cause))
	}
	if h.Mixed != nil {
		const help = "Registered brokers that run Apache Kafka. Only a broker under Kafka's controllers has " +
			"this metric."
		e.gauge("moldau_mixed_kafka_brokers", help, float64(len(h.Mixed.KafkaBrokers)))
	}
}
