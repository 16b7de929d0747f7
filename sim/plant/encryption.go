package plant

// encryption returns the bugs in encryption at rest.
func encryption() []Plant {
	const (
		seal    = "broker/storage/seal/"
		keyring = "broker/cluster/keyring/"
	)
	by := []string{"liveness"}
	return []Plant{
		{
			Name: "coordinator-not-sealed", Scenario: "encryption", By: by,
			About: "coordinators append their records in plaintext",
			Edits: []Edit{{"broker/partition/shard/coordinator.go", "hostedCoordinator.Append", "if err := h.seal(&p.Batch, &p.Data); err != nil {", "if err != nil {"}},
		},
		{
			Name: "sealed-tombstones-stay", Scenario: "encryption", By: []string{"beliefs"},
			About: "the tombstones and markers of an encrypted log never expire",
			Edits: []Edit{{"broker/storage/seglog/logdir/clean.go", "CleanView.Clean", "Tail: j.Tail, Away:", "Tail: j.Tail || c.opened, Away:"}},
		},
		{
			Name: "cleaner-not-sealed", Scenario: "encryption", By: by,
			About: "the log cleaner writes the retained records in plaintext",
			Edits: []Edit{{"broker/storage/seglog/logdir/reseal.go", "cleaning.sealed", "keys.Active() || c.opened {", "keys.Active() && !c.opened {"}},
		},
		{
			Name: "nonce-reused", Scenario: "encryption", By: by,
			About: "all batches of a subkey have the same nonce",
			Edits: []Edit{{seal + "xaes.go", "Cipher.Seal", "entropy.Read(nonce)", "clear(nonce)"}},
		},
		{
			Name: "shredding-keeps-secrets", Scenario: "encryption", By: by,
			About: "the ring keeps the secret from which a shredded topic's key derives",
			Edits: []Edit{{seal + "ring.go", "Ring.Retain", "r.pinned, r.secrets = kept, r.secrets[len(r.secrets)-1:]", "r.pinned = kept"}},
		},
		{
			Name: "node-ring-not-saved", Scenario: "encryption",
			About: "a controller reports its new master key without writing its ring, and cannot start once the old master key is destroyed",
			Edits: []Edit{{keyring + "node.go", "Keeper.followMaster", "if err := k.saveNodeRing(r); err != nil {\nreturn err\n}\nk.node.ring = r\nk.node.keys.Set(r.view())", "k.node.ring = r"}},
		},
	}
}
