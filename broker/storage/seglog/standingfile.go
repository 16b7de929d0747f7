package seglog

import "fmt"

// StandingFile is the file in a partition directory that records a doubtful or damaged standing
// until it is cleared. It is a text file with the line "version: 0", followed by "standing:
// doubtful" or "standing: damaged".
const StandingFile = "moldau.standing"

// CopyingFile is an empty file in the directory of a log that was created outside the ISR and has not
// joined it yet (ADR 0076).
const CopyingFile = "moldau.copying"

// EncodeStanding returns the contents of StandingFile.
func EncodeStanding(s Standing) []byte {
	return []byte("version: 0\nstanding: " + s.String() + "\n")
}

// DecodeStanding decodes StandingFile. The file is replaced atomically, so unparsable contents mean
// corruption, and DecodeStanding assumes the worst standing.
func DecodeStanding(b []byte) (Standing, error) {
	switch string(b) {
	case string(EncodeStanding(Doubtful)):
		return Doubtful, nil
	case string(EncodeStanding(Damaged)):
		return Damaged, nil
	case string(EncodeStanding(Intact)):
		return Intact, nil
	}
	var version int
	if n, err := fmt.Sscanf(string(b), "version: %d\n", &version); n == 1 && err == nil && version > 0 {
		return 0, fmt.Errorf("%s has unsupported version %d, expected 0", StandingFile, version)
	}
	return Damaged, nil
}
