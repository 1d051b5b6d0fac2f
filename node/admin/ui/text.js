// Text of users as it can be shown: internal/text/printable does the same for the commands.

// Invisible characters and those that change how other text is shown, such as direction changes.
// Line breaks and tabs are left alone, and so is the invisible character after many emojis.
const unsafe = /(?![\t\n\ufe0f])[\p{Cc}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\ufff9-\ufffb\u{13430}-\u{1343f}]/gu;

// printable replaces such characters by codes, such as \u202e.
export const printable = (text) => String(text).replace(unsafe, code);

function code(character) {
  const point = character.codePointAt(0);
  const hex = (digits) => point.toString(16).padStart(digits, "0");
  if (point < 0x80) return `\\x${hex(2)}`;
  return point <= 0xffff ? `\\u${hex(4)}` : `\\U${hex(8)}`;
}
