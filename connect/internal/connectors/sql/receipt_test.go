package sql

import "testing"

func TestHistoryLacks(t *testing.T) {
	const a, b = "aaaaaaaa-0000-0000-0000-000000000000", "bbbbbbbb-0000-0000-0000-000000000000"
	wal := walPosition{system: "1", version: "15", run: "1/", began: 10, end: 100}
	maria, mysql := gtidPosition{flavor: "MariaDB", last: "0-1-9"}, gtidPosition{flavor: "MySQL", last: a + ":1-9"}
	for name, c := range map[string]struct {
		old, now history
		lost     bool
	}{
		"PostgreSQL continues":             {wal, walPosition{system: "1", version: "15", run: "1/", began: 10, end: 200}, false},
		"PostgreSQL restarts":              {wal, walPosition{system: "1", version: "15", run: "2/", began: 100, end: 200}, false},
		"PostgreSQL is restored and grows": {wal, walPosition{system: "1", version: "15", run: "2/", began: 99, end: 200}, true},
		"pg_upgrade":                       {wal, walPosition{system: "2", version: "16", run: "2/", began: 150, end: 200}, false},
		"another cluster":                  {wal, walPosition{system: "2", version: "15", run: "2/", began: 150, end: 200}, true},
		"another kind of server":           {maria, wal, false},
		"MariaDB fails over":               {maria, gtidPosition{flavor: "MariaDB", known: "0-1-9,0-2-20,"}, false},
		"a replica without a binlog":       {maria, gtidPosition{flavor: "MariaDB", known: "0-1-2,0-2-20,0-1-9"}, false},
		"a MariaDB replica lags and grows": {maria, gtidPosition{flavor: "MariaDB", known: "0-1-8,0-2-20,"}, true},
		"MariaDB has lost its binlog":      {maria, gtidPosition{flavor: "MariaDB", known: ","}, true},
		"MySQL fails over":                 {mysql, gtidPosition{flavor: "MySQL", known: a + ":1-9,\n" + b + ":1-20"}, false},
		"a MySQL replica lags and grows":   {mysql, gtidPosition{flavor: "MySQL", known: a + ":1-8,\n" + b + ":1-20"}, true},
	} {
		loss := c.now.lacks(c.old.receipt())
		if (loss != "") != c.lost {
			t.Errorf("%s: the loss is %q", name, loss)
		}
	}
}
