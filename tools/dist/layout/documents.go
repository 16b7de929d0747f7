package layout

// Documents holds the texts that accompany the binary in every package. Package inventory generates them.
type Documents struct{ Licenses, SBOM string }

// Entries returns the documents as files in dir.
func (d Documents) Entries(dir string) []Entry {
	return []Entry{
		{Name: dir + "/THIRD-PARTY-LICENSES", Mode: 0o644, Text: d.Licenses},
		{Name: dir + "/sbom.cdx.json", Mode: 0o644, Text: d.SBOM},
	}
}
