package ddl

import (
	"fmt"
	"testing"
)

// The tests of the connector compare definitions with those of real servers.

func TestSteps(t *testing.T) {
	for text, want := range map[string]string{
		"INSERT LOW_PRIORITY IGNORE INTO a (x, y) SELECT * FROM b":                       "6 db.a;",
		"DELETE x FROM o.a x JOIN b USING (id)":                                          "6 o.a;",
		"DELETE FROM x.*, o.b.* USING (o.a PARTITION (p) AS x, o.b), c":                  "6 o.a;6 o.b;",
		"WITH w AS (SELECT 1), v AS (SELECT 2) DELETE FROM a WHERE id = 1":               "6 db.a;",
		"DELETE FROM a RETURNING x, y":                                                   "6 db.a;",
		"UPDATE (SELECT 1, 2) d STRAIGHT_JOIN a USE INDEX FOR ORDER BY (i), b SET x = 1": "6 db.a;6 db.b;",
		"UPDATE a, Other.B JOIN c ON 1 SET x = 1":                                        "6 db.a;6 other.b;6 db.c;",
		"LOAD DATA INFILE 'x' INTO TABLE a":                                              "6 db.a;",
		"TRUNCATE a":                                                                     "5 db.a;",
		"DROP /*!40005 TEMPORARY */ TABLE IF EXISTS a":                                   "",
		"CREATE DEFINER=x PROCEDURE p() DROP TABLE a":                                    "",
		"ALTER TABLE a RENAME AS x.b":                                                    "2 db.a;3 x.b;",
	} {
		got := ""
		for _, s := range Parse(text, Session{Database: "db", LowerCase: true}) {
			got += fmt.Sprintf("%d %s;", s.Op, s.Name)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// FuzzParse checks that no statement causes a panic or an endless loop.
func FuzzParse(f *testing.F) {
	const create = "CREATE TABLE t (a int PRIMARY KEY, b enum('x', 0x79) DEFAULT _utf8 'x', c decimal(5,2) DEFAULT (-1e+2), UNIQUE KEY u (b, (c))) CHARSET=latin1"
	for _, text := range []string{create, "ALTER TABLE t ADD d bit DEFAULT b'1' AFTER a, CHANGE b e text, DROP c, RENAME COLUMN a TO f, ALTER e SET DEFAULT 'x' /*! , ADD UNIQUE (f) */"} {
		for n := range len(text) + 1 {
			f.Add(text[:n])
		}
	}
	old, err := ParseTable(create, false)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(_ *testing.T, text string) {
		for _, s := range Parse(text, Session{}) {
			s.ChangesColumns()
			if t, err := s.Apply(old, old); err == nil {
				t.Key()
			}
		}
	})
}
