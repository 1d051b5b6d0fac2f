package llmusage_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

func TestTheEndOfAPathNamesItsOperation(t *testing.T) {
	for want, paths := range map[llmusage.Operation][]string{
		llmusage.Completion: {"/v1/chat/completions", "/v1/completions/", "/v1/chat/Completions//", "/openai/deployments/files/chat/completions"},
		llmusage.Free: {
			"/v1/moderations", "/v1/files", "/upload/v1beta/files", "/v1/uploads/upload_a1/parts", "/v1/conversations/conv_1/items", "/v1/threads",
			"/v1/messages/count_tokens", "/v1/responses/input_tokens", "/v1beta/models/a:countTokens", "/tokenize", "/detokenize", "/apply-template",
			"/v1/chat/completions/render", "/slots/0", "/api/show",
		},
		llmusage.Update:       {"/v1/responses/resp_1/cancel", "/v1/chat/completions/chatcmpl-1", "/v1beta/batches/1:cancel", "/v1/threads/thread_1/runs/run_1", "/v1/agents/sessions/sess_1"},
		llmusage.Embedding:    {"/v1/embeddings", "/embedding", "/api/embed", "/v1beta/models/a:batchEmbedContents"},
		llmusage.Conversation: {"/v1/conversations", "/v1/conversations/conv_1"},
		llmusage.Paid: {
			"/", "/v1/messages", "/v1/responses", "/v1/responses/compact", "/v1/threads/runs", "/v1/threads/thread_1/runs", "/v1/batches", "/v1/audio/speech",
			"/v1beta/cachedContents", "/v1beta/models/tokenize:generateContent", "/v1/files/a/../../messages", "/completion", "/v1/profiles",
			"/v1/agents/sessions", "/v1/agents/sessions/sess_1/events",
		},
	} {
		for _, path := range paths {
			if got := llmusage.OperationAt(path); got != want {
				t.Errorf("%s: got the operation %d, want %d", path, got, want)
			}
		}
	}
}
