// The forms for an organisation, its staff, rules and keys, and those of the shop's admin.

const inRow = (text, name) => (user) =>
  user.page.getByRole("row", { name: text }).getByRole("button", { name, exact: true }).click();

/** A new user with an open invitation. */
async function invited(seller) {
  const session = await seller.shop.register();
  const { email } = session.user;
  await seller.api("/orgs/invites", { email, role: "analyst" });
  const { link } = await seller.shop.mail(email, /^Join/);
  return { session, email, link };
}

async function member(seller) {
  const { session, email, link } = await invited(seller);
  const token = link.split("token=")[1];
  await seller.shop.api("/orgs/invites/accept", { token }, session.access_token);
  return { session, email };
}

const staffCount = (seller) => async () => (await seller.api("/orgs/staff")).length;

/** The admin's list, with another organisation than the seller's. */
async function onOtherOrg({ shop, admin }, id, button, fields = {}) {
  const { access_token } = await shop.register();
  await shop.api("/orgs", { id, name: `Other ${id}` }, access_token);
  const orgs = () => shop.api("/admin/orgs", undefined, admin.access_token);
  return {
    session: admin,
    page: "/console/admin",
    steps: [inRow(`Other ${id}`, button), fields],
    effects: async () => (await orgs()).find((org) => org.id === id),
  };
}

export const ORGANISATION_ROWS = [
  {
    route: "POST /orgs",
    async arrange({ shop }) {
      const session = await shop.register();
      return {
        session,
        page: "/console/new",
        steps: [{ "Organisation name": "Hill Lines" }],
        effects: async () => (await shop.api("/orgs", undefined, session.access_token)).length,
      };
    },
    submit: "Create organisation",
  },
  {
    route: "PUT /orgs/current",
    arrange: () => ({ page: "/console/settings", steps: [{ "Legal name": "Coast Ltd" }] }),
    submit: "Save changes",
  },
  {
    route: "PUT /operator/refund-policy",
    arrange: () => ({ page: "/console/settings", steps: [{ "Return fee (EUR)": "1" }] }),
    submit: "Save refund policy",
  },
  {
    route: "PUT /operator/pricing",
    arrange: () => ({ page: "/console/pricing", steps: ["Children pay half"] }),
    submit: "Save rules",
  },
  {
    route: "PUT /operator/fraud",
    arrange: () => ({ page: "/console/fraud/rules", steps: [{ "Tickets per day": "9000" }] }),
    submit: "Save limits and rules",
  },
  {
    route: "POST /orgs/api-keys",
    arrange: () => ({ page: "/console/keys", steps: ["New API key", { Name: "Gate" }] }),
    submit: "Create key",
    refusal: "its secret was lost on the way",
  },
  {
    route: "DELETE /orgs/api-keys/{id}",
    async arrange(seller) {
      await seller.api("/orgs/api-keys", { name: "Kiosk", scope: "read" });
      return { page: "/console/keys", steps: [inRow("Kiosk", "Revoke")] };
    },
    submit: "Yes, revoke",
  },
  {
    route: "POST /orgs/invites",
    arrange: () => ({
      page: "/console/staff",
      steps: ["Invite staff", { "E-mail address": "new.colleague@example.com" }],
    }),
    submit: "Send invitation",
  },
  {
    route: "DELETE /orgs/invites/{id}",
    arrange: async (seller) => ({
      page: "/console/staff",
      steps: [inRow((await invited(seller)).email, "Withdraw")],
    }),
    submit: "Yes, withdraw",
  },
  {
    route: "POST /orgs/invites/accept",
    async arrange(seller) {
      const { session, link } = await invited(seller);
      return { session, page: link.split("#")[1], effects: staffCount(seller) };
    },
    submit: "Accept invitation",
  },
  {
    route: "PUT /orgs/staff/{user}",
    arrange: async (seller) => ({
      page: "/console/staff",
      steps: [inRow((await member(seller)).email, "Change role"), { Role: "manager" }],
    }),
    submit: "Save role",
  },
  {
    route: "DELETE /orgs/staff/{user}",
    arrange: async (seller) => ({
      page: "/console/staff",
      steps: [inRow((await member(seller)).email, "Remove")],
    }),
    submit: "Yes, remove",
  },
  {
    route: "POST /orgs/leave",
    arrange: async (seller) => ({
      session: (await member(seller)).session,
      page: "/console/staff",
      steps: ["Leave"],
      effects: staffCount(seller),
    }),
    submit: "Yes, leave",
  },
  {
    route: "PUT /admin/orgs/{id}/plan",
    arrange: (seller) => onOtherOrg(seller, "growing", "Change plan", { Plan: "business" }),
    submit: "Save plan",
  },
  {
    route: "PUT /admin/orgs/{id}/suspension",
    arrange: (seller) => onOtherOrg(seller, "unpaid", "Suspend", { Reason: "Unpaid" }),
    submit: "Yes, suspend",
  },
  {
    route: "DELETE /admin/orgs/{id}/suspension",
    async arrange(seller) {
      const form = await onOtherOrg(seller, "paid-up", "Lift suspension");
      const path = "/admin/orgs/paid-up/suspension";
      await seller.shop.request("PUT", path, { reason: "Unpaid" }, seller.admin.access_token);
      return form;
    },
    submit: "Yes, lift suspension",
  },
];
