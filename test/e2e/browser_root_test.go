//go:build root

package e2e

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// A tab is one page of a real browser. What its page complains of, and whom it
// asks, is kept.
type tab struct {
	t   *testing.T
	ctx context.Context //nolint:containedctx // chromedp keeps a tab in its context

	mu         sync.Mutex // guards the rest
	complaints []string
	asked      map[string]bool // hosts
}

// startBrowser starts a headless Chromium with a profile of its own. The name
// gw.example.com is this machine.
//
// A test with a browser must not be parallel. Chromium aborts its requests whenever a network address of the
// machine changes, and the tests with network namespaces add and remove addresses.
func startBrowser(t *testing.T, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	t.Setenv("MESHGW_TEST_USES_A_BROWSER", "1") // Setenv panics in a parallel test.
	flags := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.NoSandbox, chromedp.DisableGPU, chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP gw.example.com 127.0.0.1"), chromedp.UserDataDir(t.TempDir()), chromedp.WSURLReadTimeout(time.Minute))
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), append(flags, more...)...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start chromium: %v", err)
	}
	return ctx
}

// openTab opens a page in a tab of its own.
func openTab(browser context.Context, t *testing.T, address string, width, height int64) *tab {
	t.Helper()
	p := &tab{t: t, asked: map[string]bool{}}
	var cancel context.CancelFunc
	p.ctx, cancel = chromedp.NewContext(browser, chromedp.WithListener(p.listen))
	t.Cleanup(cancel)
	if err := chromedp.Do(p.ctx); err != nil { // the tab lives as long as this context
		t.Fatal(err)
	}
	p.run(
		func(ctx context.Context, t *chromedp.Target) (chromedp.Void, error) {
			_, err := cdp.Call(ctx, t, network.Enable, network.EnableParams{})
			return chromedp.Void{}, err
		},
		chromedp.EmulateViewport(width, height), chromedp.Navigate(address))
	return p
}

// listen keeps what the page complains of. A failed request does not count, because some are meant to fail,
// unless the browser has aborted it after a change of the network.
func (p *tab) listen(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventConsoleAPICalled:
		if e.Type != runtime.ConsoleAPICalledTypeLog && len(e.Args) > 0 {
			p.complaints = append(p.complaints, string(e.Args[0].Value))
		}
	case *runtime.EventExceptionThrown:
		p.complaints = append(p.complaints, fmt.Sprintf("%s %+v", e.ExceptionDetails.Text, e.ExceptionDetails.Exception))
	case *log.EventEntryAdded:
		if e.Entry.Source != log.EntrySourceNetwork {
			p.complaints = append(p.complaints, e.Entry.Text)
		}
	case *network.EventLoadingFailed:
		if e.ErrorText == "net::ERR_NETWORK_CHANGED" {
			p.complaints = append(p.complaints, e.ErrorText)
		}
	case *network.EventRequestWillBeSent:
		if u, err := url.Parse(e.Request.URL); err == nil {
			p.asked[u.Host] = true
		}
	}
}

func (p *tab) run(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, 30*time.Second)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatal(err)
	}
}

// is evaluates a JavaScript expression.
func is[T any](p *tab, expression string) (value T) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, 30*time.Second)
	defer cancel()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		p.t.Fatalf("%s: %v", expression, err)
	}
	return value
}

// shows waits until the text of an element contains all parts.
func (p *tab) shows(selector string, parts ...string) {
	p.t.Helper()
	eventuallyWithin(p.t, 40*time.Second, fmt.Sprintf("%s shows %q", selector, parts), func() error {
		text := is[string](p, fmt.Sprintf("[...document.querySelectorAll(%q)].map((e) => e.innerText).join('\\n')", selector))
		for _, part := range parts {
			if !strings.Contains(text, part) {
				return fmt.Errorf("no %q in %q; the page complains: %q", part, text, p.complained())
			}
		}
		return nil
	})
}

// holdAnswers keeps the answers to POST requests from the page until release is called.
func (p *tab) holdAnswers() (release func()) {
	p.t.Helper()
	is[bool](p, `(() => {
		const fetch = window.fetch;
		const released = new Promise((resolve) => (window.releaseAnswers = () => resolve() ?? true));
		window.fetch = async (path, options) => {
			const response = await fetch(path, options);
			if (options?.method === "POST") await released;
			return response;
		};
		return true;
	})()`)
	return func() { is[bool](p, "releaseAnswers()") }
}

func (p *tab) complained() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.complaints)
}

// isClean fails the test where the page complained, or asked anybody but its node.
func (p *tab) isClean(host string) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.complaints) > 0 {
		p.t.Errorf("the page complains: %q", p.complaints)
	}
	if len(p.asked) != 1 || !p.asked[host] {
		p.t.Errorf("the page asked %v, want %s alone", p.asked, host)
	}
}

// picture keeps a screenshot in the directory MESHGW_SHOTS, for people to look at.
func (p *tab) picture(name string) {
	p.t.Helper()
	dir := os.Getenv("MESHGW_SHOTS")
	if dir == "" {
		return
	}
	png, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// scheme is what the visitor likes, light or dark.
func (p *tab) scheme(name string) {
	p.t.Helper()
	p.run(func(ctx context.Context, t *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}},
		})
		return chromedp.Void{}, err
	})
}

// types enters text in an element, as keys are pressed.
func (p *tab) types(selector, text string) {
	p.t.Helper()
	p.run(chromedp.SendKeys(chromedp.CSS(selector), text))
}

// press waits for a visible button and clicks it. The click does not go by coordinates, since
// the page may move meanwhile.
func (p *tab) press(selector string) {
	p.t.Helper()
	eventuallyWithin(p.t, 40*time.Second, "there is "+selector, func() error {
		if !is[bool](p, fmt.Sprintf("(() => { const b = document.querySelector(%q); if (!b?.checkVisibility() || b.disabled) return false; b.click(); return true; })()", selector)) {
			return fmt.Errorf("no such button; the page complains: %q", p.complained())
		}
		return nil
	})
}
