// Adds a site. If another team has its domain and sign-up is open, the user can prove control of the domain.

import { createMemo, createSignal, type JSX } from "solid-js";
import { type Client, hasCode, hasStatus, invalid, sitePath } from "../api/client";
import type { DomainClaimDocument, NewSite, SiteDocument, TeamDocument, TeamPage } from "../api/generated";
import { signInOptions } from "../api/sign_in";
import { navigate, url } from "../app/router";
import { Field, Select } from "../kit/fields";
import { Form } from "../kit/form";
import { Card, Notice, Page } from "../kit/layout";
import { createLoad, Loaded } from "../kit/load";
import { browserTimeZone, TimeZoneSelect } from "../kit/time_zone";
import { domainOf } from "../model/domain";
import { plainName } from "../model/names";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { ProofFields } from "./proof_fields";
import { homeText as text } from "./text";

const teamsMax = 1_000;

interface Claim {
  site: NewSite;
  proof: DomainClaimDocument;
}

export default function NewSitePage() {
  return <AddSite title={appText.nav.addSite} />;
}

/** `children` appear below the form. */
export function AddSite(props: { title: string; hint?: string; children?: JSX.Element }) {
  const client = useClient();
  const teams = createLoad((signal) => teamOptions(client, url().searchParams.get("team"), signal));
  const [address, setAddress] = createSignal("");
  const [timezone, setTimezone] = createSignal(browserTimeZone());
  const [chosenTeam, setTeam] = createSignal<string | null>(null);
  const [claim, setClaim] = createSignal<Claim | null>(null);
  const [existing, setExisting] = createSignal<string | null>(null);
  const domain = createMemo(() => domainOf(address()));
  const team = (): string => chosenTeam() ?? teams.value()?.[0]?.value ?? "";

  const create = async (path: string, body: NewSite): Promise<void> =>
    navigate(paths.setup((await client.request<SiteDocument>("POST", path, { body })).domain));
  const submit = async (): Promise<void> => {
    const name = domain();
    if (!name) throw invalid(text.invalidAddress);
    const site: NewSite = { domain: name, timezone: timezone(), ...(team() && { team: Number(team()) }) };
    try {
      await create("/api/v1/sites", site);
    } catch (error) {
      if (!hasCode(error, "domain_taken")) throw error;
      const own = await client
        .request<SiteDocument>("GET", sitePath(name))
        .catch((error) => (hasStatus(error, 403, 404) ? null : Promise.reject(error)));
      // A viewer or editor of another team's site may still be the owner of the domain.
      const canClaim = own?.role !== "owner" && client.account.user !== undefined && (await signInOptions()).sign_up === "open";
      if (canClaim) setClaim({ site, proof: await client.request("POST", "/api/v1/domain-claims", { body: { domain: name } }) });
      else if (own) setExisting(own.domain);
      else throw error;
    }
  };
  const changeAddress = (address: string): void => {
    setAddress(address);
    setExisting(null);
  };

  return (
    <Page title={props.title} hint={props.hint} narrow>
      <Show
        when={claim()}
        fallback={
          <div class="card box">
            <Loaded load={teams}>
              {(teams) => (
                <Form submit={appText.nav.addSite} onSubmit={submit}>
                  <Field
                    label={text.address}
                    hint={domain() ? text.named(domain() ?? "") : text.addressHint}
                    value={address()}
                    onInput={changeAddress}
                    placeholder="shop.example.org"
                    inputmode="url"
                    autocomplete="url"
                    autocapitalize="none"
                    spellcheck={false}
                    required
                    autofocus
                  />
                  <TimeZoneSelect label={text.timeZone} hint={text.timeZoneHint} value={timezone()} onChange={setTimezone} />
                  <Show when={teams().length > 1}>
                    <Select label={text.team} hint={text.teamHint} value={team()} options={teams()} onChange={setTeam} />
                  </Show>
                  <Show when={existing()}>
                    {(domain) => <Notice action={<a href={paths.site(domain())}>{text.open}</a>}>{text.exists(domain())}</Notice>}
                  </Show>
                </Form>
              )}
            </Loaded>
          </div>
        }
      >
        {(claim) => (
          <Proof {...claim()} onVerify={() => create("/api/v1/domain-claims/verify", claim().site)} onCancel={() => setClaim(null)} />
        )}
      </Show>
      {props.children}
    </Page>
  );
}

/** Returns the teams to which the caller can add a site. The first is the default: the team in the URL, or else one that the caller owns. */
async function teamOptions(client: Client, named: string | null, signal: AbortSignal): Promise<{ value: string; label: string }[]> {
  const get = <Result,>(path: string) => client.request<Result>("GET", "/api/v1/teams" + path, { signal });
  const own = client.account.user ? (await get<TeamPage>(`?limit=${teamsMax}`)).teams : [];
  const withRole = (wanted: string): TeamDocument[] => own.filter(({ role }) => role === wanted);
  const editable = [...withRole("owner"), ...withRole("editor")];
  const isOthersTeam = client.isOperator && /^\d+$/.test(named ?? "");
  const first = editable.find(({ id }) => String(id) === named) ?? (isOthersTeam ? await get<TeamDocument>("/" + named) : undefined);
  const teams = [...(first ? [first] : []), ...editable.filter((team) => team !== first)];
  const options = teams.map(({ id, name }) => ({ value: String(id), label: plainName(name) }));
  return client.account.user && withRole("owner").length === 0 ? [...options, { value: "", label: text.newTeam }] : options;
}

function Proof(props: Claim & { onVerify: () => Promise<void>; onCancel: () => void }) {
  const { proof: own } = text;
  return (
    <Card title={own.title(props.site.domain)} hint={own.hint}>
      <Form
        submit={own.verify}
        onSubmit={props.onVerify}
        actions={
          <button type="button" onClick={() => props.onCancel()}>
            {appText.cancel}
          </button>
        }
      >
        <ProofFields proof={props.proof} />
      </Form>
    </Card>
  );
}
