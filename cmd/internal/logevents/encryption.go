package logevents

func encryptionEvents() []Event {
	return []Event{
		{
			Name:    "key-ring-in-use",
			Level:   "INFO",
			Meaning: "The broker encrypts new records with this version of the cluster's key ring.",
			Attrs:   []Attr{{Key: "version"}, {"master", "the id of the master key that protects the ring"}},
			Action:  "None.",
		},
		{
			Name:    "encryption-key-unavailable",
			Level:   "WARN",
			Meaning: "The node cannot use the master key, or cannot store the key ring. It retries. A node that is starting waits.",
			Attrs:   []Attr{{Key: "error"}},
			Action:  "Check the key server or the key file that `moldau.encryption.key` names. `moldau keys status` lists the affected nodes.",
		},
	}
}
