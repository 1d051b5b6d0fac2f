package routes

import (
	"bytes"
	"compress/gzip"
	"io"
	"testing"
)

func TestAQuestionThatIsCutOffSaysSo(t *testing.T) {
	t.Parallel()
	var question bytes.Buffer
	packed := gzip.NewWriter(&question)
	if _, err := io.WriteString(packed, `"route/r" {"name":`); err != nil {
		t.Fatal(err)
	}
	if err := packed.Close(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := readCheck(question.Bytes()); err == nil || err.Error() != io.ErrUnexpectedEOF.Error() {
		t.Errorf("got %v, want %v", err, io.ErrUnexpectedEOF)
	}
}
