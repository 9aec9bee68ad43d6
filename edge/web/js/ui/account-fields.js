// Inputs shared by the account forms.

import { field } from "./form.js";

/** @param {string | null} [value] */
export function emailField(value) {
  return field("E-mail address", {
    name: "email",
    type: "email",
    autocomplete: "username",
    required: true,
    value,
  });
}

/** @param {string} label */
export function newPasswordField(label) {
  const limits = { required: true, minlength: 8, maxlength: 128 };
  const attributes = { name: "password", type: "password", autocomplete: "new-password" };
  return field(label, { ...attributes, ...limits }, "At least 8 characters.");
}

/** @param {string} [value] */
export function nameField(value) {
  return field("Full name", {
    name: "full_name",
    autocomplete: "name",
    required: true,
    maxlength: 200,
    value,
  });
}
