package logevents

func connectionEvents() []Event {
	return []Event{
		{
			Name:    "login-failed",
			Level:   "WARN",
			Meaning: "A client failed to authenticate.",
			Attrs:   []Attr{{Key: "listener"}, {"host", "the client's address"}, {Key: "mechanism"}, {Key: "error"}},
			Action: "Check the client's credentials and SASL mechanism. If you do not recognize the address, restrict access " +
				"to the listener.",
		},
		{
			Name:    "token-key-mismatch",
			Level:   "ERROR",
			Meaning: "The controller signed a delegation token with another secret key than this node has. This node rejects the token.",
			Attrs:   []Attr{{Key: "repair"}},
			Action:  "Set the same `delegation.token.secret.key` on all brokers and controllers, and restart the nodes that you changed.",
		},
		{
			Name:  "connection-refused",
			Level: "INFO",
			Meaning: "The node closed a connection, for example because of a malformed or unsupported request, a failed TLS " +
				"handshake or a per-address limit.",
			Attrs: []Attr{
				{Key: "listener"},
				{"host", "the client's address"},
				{Key: "reason"},
				{"more", "number of other connections closed since the last line"},
			},
			Action: "If the client is yours, check `reason`. A common cause is a security protocol that does not match the " +
				"listener.",
		},
		{
			Name:    "accept-blocked",
			Level:   "WARN",
			Meaning: "New connections wait because a connection limit is reached. The event repeats at most every ten seconds.",
			Attrs: []Attr{
				{Key: "listener"},
				{"host", "address of the first waiting client"},
				{"connections", "open connections"},
				{"max", "the node's limit"},
				{"maxOfListener", "the listener's limit"},
				{Key: "hint"},
			},
			Action: "Raise `max.connections` or the open file limit, of which clients may use five eighths. Set " +
				"`max.connections.per.ip` to limit connections per client address.",
		},
		{
			Name:    "accept-failed",
			Level:   "WARN",
			Meaning: "A listener could not accept a connection. The event repeats at most every ten seconds.",
			Attrs: []Attr{
				{Key: "listener"},
				{Key: "error"},
				{"failures", "failed attempts since the last line"},
				{"connections", "open connections"},
				{"hint", "present if the open file limit is reached"},
			},
			Action: "If the open file limit is reached, raise it (`ulimit -n`, `LimitNOFILE`) or lower `max.connections`.",
		},
	}
}
