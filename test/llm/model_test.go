//go:build llm

package llm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// width is the size of the model's embeddings. Every tensor is a multiple of the 32 bytes to which GGUF aligns them.
const width = 32

// tinyModel returns a llama model in the GGUF format. It writes random letters, and never ends by itself.
func tinyModel() []byte {
	const unknown, control, rawByte, normal = 2, 3, 6, 1
	tokens := []string{"<unk>", "<s>", "</s>"}
	kinds := []int32{unknown, control, control}
	for b := range 256 {
		tokens = append(tokens, fmt.Sprintf("<0x%02X>", b))
		kinds = append(kinds, rawByte)
	}
	output := slices.Repeat([]float32{-1}, width*len(tokens))
	for letter := 'a'; letter <= 'z'; letter++ {
		tokens = append(tokens, string(letter))
		kinds = append(kinds, normal)
		output = append(output, slices.Repeat([]float32{1}, width)...)
	}

	var f ggufFile
	f.text("general.architecture", "llama")
	f.number("llama.context_length", 4096)
	f.number("llama.embedding_length", width)
	f.number("llama.feed_forward_length", width)
	f.number("llama.block_count", 1)
	f.number("llama.attention.head_count", 1)
	f.value("llama.attention.layer_norm_rms_epsilon", ggufFloat, float32(1e-5))
	f.text("tokenizer.ggml.model", "llama")
	f.value("tokenizer.ggml.token_type", ggufArray, ggufInt, uint64(len(kinds)), kinds)
	f.value("tokenizer.ggml.tokens", ggufArray, ggufString, uint64(len(tokens)))
	for _, token := range tokens {
		write(&f.metadata, token)
	}
	f.tensor("token_embd", slices.Repeat([]float32{1}, len(output)))
	f.tensor("output", output)
	for _, name := range []string{"output_norm", "blk.0.attn_norm", "blk.0.ffn_norm"} {
		f.tensor(name, slices.Repeat([]float32{1}, width))
	}
	for _, name := range []string{"attn_q", "attn_k", "attn_v", "attn_output", "ffn_gate", "ffn_up", "ffn_down"} {
		f.tensor("blk.0."+name, make([]float32, width*width))
	}
	return f.bytes()
}

// The types of GGUF's metadata.
const (
	ggufUint   uint32 = 4
	ggufInt    uint32 = 5
	ggufFloat  uint32 = 6
	ggufString uint32 = 8
	ggufArray  uint32 = 9
)

type ggufFile struct {
	keys, tensors         uint64
	metadata, index, data bytes.Buffer
}

func (f *ggufFile) value(key string, parts ...any) {
	f.keys++
	write(&f.metadata, key)
	write(&f.metadata, parts...)
}

func (f *ggufFile) text(key, value string)          { f.value(key, ggufString, value) }
func (f *ggufFile) number(key string, value uint32) { f.value(key, ggufUint, value) }

// tensor adds a tensor of 32-bit floats whose rows have the model's width.
func (f *ggufFile) tensor(name string, weights []float32) {
	const float32Type uint32 = 0
	f.tensors++
	write(&f.index, name+".weight", uint32(2), uint64(width), uint64(len(weights)/width), float32Type, uint64(f.data.Len()))
	write(&f.data, weights)
}

func (f *ggufFile) bytes() []byte {
	const version uint32 = 3
	var all bytes.Buffer
	write(&all, []byte("GGUF"), version, f.tensors, f.keys, f.metadata.Bytes(), f.index.Bytes())
	write(&all, make([]byte, -all.Len()&31), f.data.Bytes())
	return all.Bytes()
}

func write(to *bytes.Buffer, values ...any) {
	for _, value := range values {
		if text, ok := value.(string); ok {
			write(to, uint64(len(text)), []byte(text))
		} else if err := binary.Write(to, binary.LittleEndian, value); err != nil {
			panic(err)
		}
	}
}
