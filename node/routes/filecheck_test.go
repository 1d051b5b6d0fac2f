package routes

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

func TestAChangedFileIsTriedFirst(t *testing.T) {
	t.Parallel()
	n := newFileNode(t)
	const usual = "trial: {share: 5%}\n"
	n.write(usual + fileOf("r=one"))
	n.start()
	n.expect("r=one") // there was nothing to try it beside
	var answer error
	var tried []string
	n.fake.obstacle = func([]byte) error { return nil }
	n.fake.try = func(p *Proposal, _ []byte, author string) error {
		for _, c := range p.Changes {
			tried = append(tried, c.Kind+" "+c.Name)
		}
		if !strings.HasPrefix(author, "file ") || p.Trial.Share.String() != "5%" {
			t.Errorf("tried by %s at %s", author, p.Trial.Share)
		}
		return answer
	}
	look := func(wantTried int, wantProblem bool, want string) {
		t.Helper()
		tried = nil
		err := n.file.applyIfChanged()
		if problems := n.file.problems(); len(tried) != wantTried || (err != nil) != wantProblem || (len(problems) > 0) != wantProblem {
			t.Errorf("tried %v, %v, problems %v", tried, err, problems)
		}
		n.expect(want)
	}

	n.write(usual + fileOf("r=two"))
	answer = ErrOnTrial
	look(1, false, "r=one")
	look(1, false, "r=one")
	answer = fmt.Errorf("%w: more requests fail", ErrTakenBack)
	look(1, true, "r=one")
	look(0, true, "r=one") // it is not tried again
	n.apply("s=other")
	look(0, true, "r=one s=other")
	n.write(usual + fileOf("r=three"))
	answer = nil
	look(1, false, "r=three s=other")
	n.write(strings.Replace(usual, "5%", "6%", 1) + fileOf("r=three"))
	look(0, false, "r=three s=other") // a setting is for all at once
	n.write(usual + "routes: []\n")
	answer = ErrOnTrial
	look(2, false, "r=three s=other")
	if !slices.Contains(tried, "route r") {
		t.Errorf("a deletion is not tried: %v", tried)
	}
}

func TestANodeThatStartsAloneKeepsWhatItCanServe(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one")
	cfg := testConfig(filepath.Join(n.dir, "routes.yaml"))
	missing := "absent.pem: no such file"
	cfg.Lacks = func(rules []*routetable.CompiledRoute, _ []*routetable.CompiledUpstream) (all []api.Mistake) {
		for _, r := range rules {
			all = append(all, api.Mistake{Object: "route/" + r.Name, Detail: missing})
		}
		return all
	}
	n.write(fileOf("r=two"))
	n.startWith(cfg)
	n.expect("r=one")
	if problems := n.file.problems(); len(problems) != 1 || !strings.Contains(problems[0].Error(), missing) {
		t.Errorf("problems %v", problems)
	}
	n.start() // the file is there again
	n.expect("r=two")

	first := &fileNode{t: t, dir: t.TempDir()}
	first.write(fileOf("r=one"))
	cfg.File = filepath.Join(first.dir, "routes.yaml")
	first.startWith(cfg)
	first.expect("r=one") // there is nothing better to serve
}

func TestANodeStartsAloneWithANewListenerInItsFile(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one")
	n.write("listeners: [{name: more, address: '127.0.0.1:8081'}]\n" + fileOf("r=two"))
	n.start()
	n.expect("r=two")
}
