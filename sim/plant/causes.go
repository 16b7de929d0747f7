package plant

// causes returns bugs from which clients recover, so that only the error shows them.
func causes() []Plant {
	by := []string{"causes"}
	return []Plant{
		{
			Name: "store-error-is-out-of-range", Scenario: "tiered", By: by,
			About: "a failed read of the object store returns OFFSET_OUT_OF_RANGE, on which consumers reset their offsets",
			Edits: []Edit{{"broker/request/api/tiered_fetch.go", "fetchCall.prepareRemote", "p.code, ready = kafka.ErrKafkaStorageError, true", "p.code, ready = kafka.ErrOffsetOutOfRange, true"}},
		},
		{
			Name: "share-session-not-renewed", Scenario: "shares", By: by,
			About: "the heartbeats of a share group's member do not renew its session",
			Edits: []Edit{{
				"broker/coordinator/group/internal/share/heartbeat.go",
				"Type.heartbeat", "t.After(&m.session, cfg.SessionTimeout)", "if !m.session.Armed() {\nt.After(&m.session, cfg.SessionTimeout)\n}",
			}},
		},
	}
}
